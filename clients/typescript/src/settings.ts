/** The settings of the client, and their checks. */
const LARGEST_PAUSE_SETTING = 3_600_000;

/**
 * All times are in milliseconds.
 *
 * An invalid setting throws. The message names the setting and its value, never a token or a password.
 */
export interface ClientOptions {
  /** Bearer token. */
  token?: string;
  /**
   * Limit for one call, including all attempts and pauses; 600 s by default.
   * With 0 nothing is sent. `Infinity` is refused.
   */
  deadline?: number;
  /**
   * Limit for one attempt, above 0; 40 s by default.
   * A value above the server's `ANSWER_WITHIN` (25 s) saves retries.
   */
  attemptTimeout?: number;
  /**
   * First pause if the server sends no `Retry-After`, from 0 to an hour; 1 s by default.
   * It doubles with every attempt, up to 30 s. Every pause lasts at least 0.1 s.
   */
  pause?: number;
  /**
   * Age of a key, above 0, from which the client first finds out what happened before it sends the request again;
   * 20 h by default. The server forgets keys, and would then book again.
   */
  keepFor?: number;
  /** Replaces the global `fetch`, for proxies or hooks. */
  fetch?: (request: Request) => Promise<Response>;
}

export type Settings = Required<Omit<ClientOptions, "token">> & {
  /** Without a user and a password, because `fetch` refuses them. */
  baseUrl: string;
  /** `baseUrl` for errors and warnings. */
  shownUrl: string;
  token: string | undefined;
  authorization: string | undefined;
};

export function readSettings(baseUrl: string, options: ClientOptions): Settings {
  if (typeof baseUrl !== "string" || !/^https?:$/.test(protocolOf(baseUrl))) {
    throw new TypeError(`baseUrl must begin with http:// or https:// and name a host, not ${displayWithoutPassword(baseUrl)}`);
  }
  if (options.fetch !== undefined && typeof options.fetch !== "function") {
    throw new TypeError(`fetch must be a function, not ${displayWithoutPassword(options.fetch)}`);
  }
  checkToken(options.token);
  const { url, basic } = splitCredentials(baseUrl);
  const base = url.replace(/\/+$/, "");
  // An unescaped "/", "?" or "#" in a password ends the host early, so the rest of the password looks like a path.
  const mayHavePassword = base.includes("@") && /:.*:.*@/s.test(baseUrl);
  return {
    baseUrl: base,
    shownUrl: mayHavePassword ? hidePassword(base) : base,
    token: options.token,
    authorization: basic ?? (options.token && `Bearer ${options.token}`),
    deadline: milliseconds("deadline", options.deadline ?? 600_000, { zero: true, most: Number.MAX_VALUE }),
    attemptTimeout: milliseconds("attemptTimeout", options.attemptTimeout ?? 40_000),
    pause: milliseconds("pause", options.pause ?? 1000, { zero: true, most: LARGEST_PAUSE_SETTING }),
    keepFor: milliseconds("keepFor", options.keepFor ?? 20 * 3_600_000),
    fetch: options.fetch ?? ((request) => fetch(request)),
  };
}

export function display(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

export function displayWithoutPassword(value: unknown): string {
  return hidePassword(display(value));
}

/** Hides all that may be the password of a URL. In an invalid URL, it may have any character. */
function hidePassword(text: string): string {
  return text.replace(/^([^:@]*:\/\/|")?.*@/s, "$1***@");
}

/** Moves a user and a password from the URL into a header, as the HTTP clients of the other libraries do. */
function splitCredentials(baseUrl: string): { url: string; basic?: string } {
  const url = new URL(baseUrl);
  if (!url.username && !url.password) return { url: baseUrl };
  const bytes = `${url.username}:${url.password}`.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  url.username = url.password = "";
  return { url: url.href, basic: `Basic ${btoa(bytes)}` };
}

function protocolOf(url: string): string {
  try {
    return new URL(url).protocol;
  } catch {
    return "";
  }
}

function checkToken(token: unknown): void {
  if (token === undefined) return;
  // `Headers` would silently trim white space and line breaks at the ends.
  if (typeof token !== "string" || !/^[!-~]([ -~]*[!-~])?$/.test(token)) throw new TypeError("token must be visible ASCII characters");
}

function milliseconds(name: string, value: unknown, { zero = false, most = Infinity } = {}): number {
  const range = (zero ? "from 0" : "above 0") + (most < Number.MAX_VALUE ? ` to ${most}` : "");
  const wanted = `${name} must be a ${most === Number.MAX_VALUE ? "finite " : ""}number of milliseconds ${range}, not ${display(value)}`;
  if (typeof value !== "number") throw new TypeError(wanted);
  // Written so that NaN fails: a NaN deadline would never pass.
  if (!((zero ? value >= 0 : value > 0) && value <= most)) throw new RangeError(wanted);
  return value;
}
