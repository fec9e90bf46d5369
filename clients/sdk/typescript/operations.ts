/** Every operation with openapi-typescript and openapi-fetch. ../operations.py runs it. */
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

const [baseUrl = "", token = "", order = "", change = "", cursor = ""] = process.argv.slice(2);
const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const body: components["schemas"]["EnsureReservation"] = JSON.parse(order);
const key = body.client_reference;
const [wait, any, old] = [{ Prefer: "wait=20" }, { "If-Match": "*" }, { "If-None-Match": '"old"' }];
const keyed = { "Idempotency-Key": key, ...wait };

await api.GET("/idempotency-policy");
const made = await api.POST("/reservations", { body, params: { header: keyed } });
const path = { id: made.data?.id ?? "" };
await api.POST("/reservations/ensure", { body, params: { header: wait } });
await api.PATCH("/reservations/{id}", {
  body: JSON.parse(change),
  params: { path, header: { ...keyed, ...any } },
});
await api.GET("/idempotency-keys/{key}", {
  params: { path: { key }, query: { operation: "changeReservation" } },
});
await api.GET("/reservations/{id}", { params: { path, header: old } });
await api.GET("/reservations/{id}/booking", { params: { path } });
await api.POST("/reservations/{id}/refresh", { params: { path, query: { follow: "changes" } } });
const period = { starts_from: body.starts_at ?? "", starts_before: body.ends_at ?? "" };
const query = { client_reference: key, item_code: "ROOM", limit: 5, cursor, ...period };
await api.GET("/reservations", { params: { query: { status: "confirmed", ...query }, header: old } });
await api.DELETE("/reservations/{id}", { params: { path, header: any } });
await api.POST("/reservations/cancel", { body: { client_reference: key } });
