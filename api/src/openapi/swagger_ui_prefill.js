// Decides what the page fills into the forms of Swagger UI. A wrong value can hit another booking, so three rules hold:
// a form that cancels gets nothing, what the user has edited stays, and a request that may need a retry stays as it was
// sent, also through a reload. A 202 ends a request, because the service then retries it.

/** @typedef {Record<string, string | undefined>} Values By the name of the parameter, or `BODY`. */
/**
 * @typedef {object} Form One operation. Folding it destroys its components, so they keep nothing.
 * @property {boolean} cancels The page fills nothing into this form, not even after a reload.
 * @property {Values} offered The latest values that have reached this form.
 * @property {Values} edited What the user has typed or pasted, even if it is empty or equals our value.
 * @property {Values} [sent] The values of a write that has neither a final response nor a 202 yet.
 * @property {boolean} [isRestored] That write was sent before a reload.
 * @property {Set<string>} skipped The fields that missed a value meanwhile, and have had no new one since.
 * @property {object} [outdated] The response to the click before, which Swagger UI keeps until the next one arrives.
 */
/**
 * @typedef {object} Received A response, as Swagger UI has parsed it.
 * @property {boolean} ok
 * @property {number} status
 * @property {string} text
 * @property {Values} headers
 * @property {{ id?: string, updated_at: string, reservation?: object }} [body]
 */

export const BODY = 'request body';

/** Fires `change` when a form may need other values. */
export const prefills = new EventTarget();

/** @type {Values} The last reservation and key. */
const last = {};
/** @type {Map<string, Form>} */
const forms = new Map();
/** @type {Map<string | undefined, { etag: string, updatedAt: number }>} By the id of the reservation. */
const versions = new Map();

/** @type {(path: string, method: string) => Form} */
export function formOf(path, method) {
  const cancels = method === 'delete' || path === '/reservations/cancel';
  const form = forms.get(`${method} ${path}`) ?? { cancels, offered: { ...last }, edited: {}, skipped: new Set() };
  forms.set(`${method} ${path}`, form);
  return form;
}

/**
 * A form that waits for a final response never gets these values, not even afterwards. One more click on Execute would
 * otherwise hit another booking.
 * @param {Values} values
 */
function offer(values) {
  Object.assign(last, values);
  for (const form of forms.values()) {
    for (const [name, value] of Object.entries(values)) {
      if (value === form.offered[name]) continue;
      if (form.sent) {
        form.skipped.add(name);
      } else {
        form.offered[name] = value;
        form.skipped.delete(name);
      }
    }
  }
  prefills.dispatchEvent(new Event('change'));
}

const CREATIONS = ['/reservations', '/reservations/ensure'];
/** @type {Values | undefined} The values of the creation that was sent last. */
let lastCreation;
/** @type {Map<string, string | undefined>} The reservation that the service has named for each write, by its `identityOf`. */
const accepted = new Map();

/**
 * Equal for a write and its retries. A reload changes the spaces in the body.
 * @param {Values} sent
 */
const identityOf = (sent) => JSON.stringify([sent['Idempotency-Key'], parseJson(sent[BODY]) ?? sent[BODY]]);

/**
 * Whether this form names another reservation than a creation that has no final response.
 * @param {Form} form
 */
export function namesEarlier(form) {
  const unfinished = CREATIONS.map((path) => formOf(path, 'post').sent).filter((sent) => sent !== undefined);
  const shown = prefillOf(form, 'id');
  return Boolean(shown) && unfinished.some((sent) => shown !== sent.id);
}

/** @type {(text?: string | null) => any} A user may type any text, and a gateway may send any. */
export function parseJson(text) {
  try {
    return JSON.parse(text ?? '');
  } catch {
    return undefined;
  }
}

/** Several services may share an origin. */
const STORAGE_NAME = `unfinished writes ${new URL('..', import.meta.url).pathname}`;

/** A browser that blocks cookies blocks this too. The page must still work, but a reload then forgets. */
function tabStorage() {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}

/** Keeps the unfinished writes in this tab, the last creation at the end. */
function saveUnfinished() {
  const writes = [...forms].flatMap(([name, { sent }]) => (sent ? [{ name, sent }] : []));
  writes.sort((one, other) => Number(one.sent === lastCreation) - Number(other.sent === lastCreation));
  tabStorage()?.setItem(STORAGE_NAME, JSON.stringify(writes));
}

/** Gives each form its unfinished write back. The caller fills in the key and the body of each. */
export function restoreUnfinished() {
  /** @type {{ name: string, sent: Values }[]} */
  const writes = parseJson(tabStorage()?.getItem(STORAGE_NAME)) ?? [];
  return writes.flatMap(({ name, sent }) => {
    const [method, path] = name.split(' ');
    const form = formOf(path, method);
    // The page of 0.19.0 stored cancellations too.
    if (form.cancels) return [];
    // Without its `Prefer`, the retry would get no 202, or another deadline.
    Object.assign(form, { sent, offered: { id: sent.id, Prefer: sent.Prefer }, isRestored: true });
    if (CREATIONS.includes(path)) {
      accepted.set(identityOf(sent), sent.id);
      offerCreation(sent);
    }
    return [{ path, method, sent }];
  });
}

/** @param {Values} sent */
function offerCreation(sent) {
  lastCreation = sent;
  const { id } = sent;
  // The key comes from the request, so the user can read it before a response arrives.
  const key = sent['Idempotency-Key']?.replace(/^"([\w-]+)"$/, '$1');
  offer({ ...(id && { id }), ...(key && { key }) });
}

/** @param {Form} form */
const idIn = ({ edited, offered }) => edited.id ?? offered.id;

/** @param {Form} form */
function etagFor(form) {
  if (form.sent && idIn(form) === form.sent.id) return form.sent['If-Match'];
  return versions.get(idIn(form))?.etag ?? '';
}

/**
 * The value for a field, or nothing if the page must leave it alone.
 * @type {(form: Form, name: string) => string | undefined}
 */
export function prefillOf(form, name) {
  if (form.cancels || name in form.edited) return undefined;
  return name === 'If-Match' ? etagFor(form) : form.offered[name];
}

/**
 * A proxy that compresses adds `W/` or a suffix such as `-gzip` to our tag, and `If-Match` then never matches.
 * @param {string} etag
 */
const withoutProxyMarks = (etag) => `${etag}`.replace(/^(?:W\/)?"([0-9a-f]{32})(?![0-9a-f]).*$/, '"$1"');

/** @type {(response: Received, isOvertaken: boolean) => void} */
function remember({ ok, body, headers }, isOvertaken) {
  if (!ok || !body?.id || !headers.etag) return;
  const { id } = body;
  const [known, updatedAt] = [versions.get(id), Date.parse(body.updated_at)];
  // A replay repeats the ETag of its first response, although the reservation may have changed since.
  const isOutdated = headers['idempotent-replayed'] === 'true' && known && updatedAt < known.updatedAt;
  if (!isOutdated) versions.set(id, { etag: headers.etag, updatedAt });
  if (!isOvertaken) offer({ id });
}

/** @type {(text: string) => string | undefined} */
export function problemCode(text) {
  // A gateway's own JSON may have a `code` too.
  const { code, retry } = parseJson(text) ?? {};
  return typeof code === 'string' && retry ? code : undefined;
}

/**
 * A gateway's response, such as its 404 during a deploy or its login page, says nothing about an earlier attempt.
 * @type {(response: Received, isRetry: boolean) => boolean}
 */
function isFinal({ ok, status, text, body }, isRetry) {
  if (ok) return Boolean(body?.id ?? body?.reservation);
  if (!problemCode(text)) return false;
  const { retry } = JSON.parse(text);
  // Only 404 and 412 speak of the reservation. A refusal such as 401 leaves the outcome of an earlier attempt open.
  if (retry === 'corrected') return !isRetry || [404, 412].includes(status);
  return ['never', 'new_key'].includes(retry);
}

/**
 * Forgets the edits of the body. A request that may need a retry gets the body that it was sent with, which is the result.
 * @param {Form} form
 */
export function resetBody(form) {
  delete form.edited[BODY];
  return form.sent?.[BODY];
}

/**
 * Notes that a form is being sent, and returns the interceptor of its response.
 * @type {(path: string, method: string, request: { headers: Values, body?: string }) => (response: Received) => Received}
 */
export function beginRequest(path, method, { headers, body }) {
  const form = formOf(path, method);
  const isCreation = method === 'post' && CREATIONS.includes(path);
  /** @type {Values} */
  const sent = { id: idIn(form), 'If-Match': headers['If-Match'] ?? '', 'Idempotency-Key': headers['Idempotency-Key'], Prefer: headers.Prefer, [BODY]: body };
  const acceptedAs = accepted.get(identityOf(sent));
  if (isCreation) sent.id = acceptedAs;
  const earlier = form.sent;
  if (method !== 'get' && !form.cancels) Object.assign(form, { sent, isRestored: false });
  if (isCreation) offerCreation(sent);
  saveUnfinished();
  return (response) => {
    // This retry has started nothing, so the 202 before it still holds.
    const isStillAccepted = acceptedAs && !earlier && problemCode(response.text) === 'key-in-progress';
    // The late response to an earlier click says nothing about the latest request.
    if (form.sent === sent && (isStillAccepted || isFinal(response, Boolean(earlier)))) {
      // The key belongs to the earlier request, whose outcome is still open.
      if (earlier && problemCode(response.text) === 'key-reused') form.sent = earlier;
      else delete form.sent;
    }
    if (method !== 'get' && response.ok && response.body?.id) {
      sent.id = response.body.id;
      accepted.set(identityOf(sent), sent.id);
      if (sent === lastCreation) offerCreation(sent);
    }
    saveUnfinished();
    // The page shows this header too, and users copy it from there.
    response.headers.etag &&= withoutProxyMarks(response.headers.etag);
    remember(response, isCreation && sent !== lastCreation);
    prefills.dispatchEvent(new Event('change'));
    return response;
  };
}
