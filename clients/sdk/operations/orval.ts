/** Every operation with orval's client `fetch`. ../operations.py runs it. */
import * as api from "./orval.js";

const [baseUrl = "", token = "", order = "", change = "", cursor = ""] = process.argv.slice(2);
const absolute = fetch;
globalThis.fetch = (path, options) => absolute(`${baseUrl}${String(path)}`, options);
const login = { headers: { Authorization: `Bearer ${token}` } };
const body: api.EnsureReservation = JSON.parse(order);
const key = body.client_reference;
const [wait, any, old] = [{ Prefer: "wait=20" }, { "If-Match": "*" }, { "If-None-Match": '"old"' }];
const keyed = { "Idempotency-Key": key, ...wait };

await api.getIdempotencyPolicy();
const made = await api.createReservation(body, keyed, login);
const id = made.status === 201 ? made.data.id : "";
await api.ensureReservation(body, wait, login);
await api.changeReservation(id, JSON.parse(change), { ...keyed, ...any }, login);
await api.getIdempotencyKey(key, { operation: "changeReservation" }, login);
await api.getReservation(id, old, login);
await api.getBooking(id, login);
await api.refreshReservation(id, { follow: "changes" }, login);
const period = { starts_from: body.starts_at ?? "", starts_before: body.ends_at ?? "" };
const query = { client_reference: key, item_code: "ROOM", limit: 5, cursor, ...period };
await api.listReservations({ status: "confirmed", ...query }, old, login);
await api.cancelReservation(id, any, login);
await api.cancelOrder({ client_reference: key }, login);
