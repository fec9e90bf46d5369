/** Strict JSON, so that the helpers of all languages can read each other's records. */

/** Throws for values that JSON cannot hold, such as NaN, invalid dates, bigints and lone surrogates. */
export function encode(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, member: unknown) {
    const unsupported = typeof member === "number" ? !Number.isFinite(member) : typeof member === "string" && !member.isWellFormed();
    if (unsupported) throw new TypeError(`JSON cannot hold the value of ${name}`);
    // An invalid date turns itself into null, which would erase a time. Those of Luxon, Day.js and Moment do the same.
    if (member === null && Number.isNaN(Object(this[name]).valueOf())) throw new TypeError(`${name} is an invalid date`);
    return member;
  });
}

/** Throws for anything but JSON in UTF-8, and for JSON that is nested too deeply. */
export function decode(content: Uint8Array): unknown {
  const value: unknown = JSON.parse(new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(content));
  encode(value); // JSON.parse also accepts lone surrogates
  return value;
}
