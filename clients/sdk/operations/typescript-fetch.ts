/** Every operation with `openapi-generator -g typescript-fetch`. ../operations.py runs it. */
import * as sdk from "./generated/index.js";

const [basePath, accessToken, orderJson = "", changeJson = "", cursor] = process.argv.slice(2);
const configuration = new sdk.Configuration({ basePath, accessToken });
const [api, keys] = [new sdk.ReservationsApi(configuration), new sdk.IdempotencyApi(configuration)];
const order = sdk.EnsureReservationFromJSON(JSON.parse(orderJson));
const changeReservation = sdk.ChangeReservationFromJSON(JSON.parse(changeJson));
const [key, prefer, ifMatch, ifNoneMatch] = [order.clientReference, "wait=20", "*", '"old"'];

await keys.getIdempotencyPolicy();
const { id } = await api.createReservation({ idempotencyKey: key, createReservation: order, prefer });
await api.ensureReservation({ ensureReservation: order, prefer });
await api.changeReservation({ id, idempotencyKey: key, changeReservation, ifMatch, prefer });
await keys.getIdempotencyKey({ key, operation: "changeReservation" });
await api.getReservation({ id, ifNoneMatch });
await api.getBooking({ id });
await api.refreshReservation({ id, follow: "changes" });
const period = { startsFrom: order.startsAt ?? undefined, startsBefore: order.endsAt ?? undefined };
const query = { clientReference: key, itemCode: "ROOM", limit: 5, cursor, ...period };
await api.listReservations({ status: "confirmed", ...query, ifNoneMatch });
await api.cancelReservation({ id, ifMatch });
await api.cancelOrder({ cancelOrder: { clientReference: key } });
