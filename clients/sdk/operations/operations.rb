# Every operation with `openapi-generator -g ruby`. ../operations.py runs it.
require "openapi_client"

url, token, order_json, change_json, cursor = ARGV
OpenapiClient.configure do |config|
  config.scheme, config.host = url.split("://")
  config.base_path = ""
  config.ignore_operation_servers = true
  config.access_token = token
end
api, keys = OpenapiClient::ReservationsApi.new, OpenapiClient::IdempotencyApi.new
order, change = [order_json, change_json].map { |text| JSON.parse(text, symbolize_names: true) }
key, prefer = order[:client_reference], "wait=20"

keys.get_idempotency_policy
# This SDK would not write a Time as RFC 3339, so bodies get strings. A query may have a Time.
made = api.create_reservation(key, OpenapiClient::CreateReservation.new(order), prefer:)
api.ensure_reservation(OpenapiClient::EnsureReservation.new(order), prefer:)
change = OpenapiClient::ChangeReservation.new(change)
api.change_reservation(made.id, key, change, if_match: "*", prefer:)
keys.get_idempotency_key(key, operation: "changeReservation")
api.get_reservation(made.id, if_none_match: '"old"')
api.get_booking(made.id)
api.refresh_reservation(made.id, follow: "changes")
api.list_reservations(
  status: "confirmed", client_reference: key, item_code: "ROOM", limit: 5, cursor:,
  starts_from: made.starts_at.getlocal("+09:00"), starts_before: made.ends_at, if_none_match: '"old"'
)
api.cancel_reservation(made.id, if_match: "*")
api.cancel_order(OpenapiClient::CancelOrder.new(client_reference: key))
