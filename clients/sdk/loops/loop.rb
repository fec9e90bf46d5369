# The loop for `openapi-generator -g ruby`. ../loops.py runs it.
require "openapi_client"

url, token, number, seconds = ARGV
OpenapiClient.configure do |config|
  config.scheme, config.host = url.split("://")
  config.base_path = ""
  config.ignore_operation_servers = true
  config.access_token = token
  config.timeout = 40
end

def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

def ensure_order(order, deadline)
  found = OpenapiClient::ReservationsApi.new.ensure_reservation(order)
  found or raise OpenapiClient::ApiError, "no reservation in the response"
rescue StandardError => error # also no response, or an unreadable one
  status, headers = error.code, error.response_headers if error.is_a?(OpenapiClient::ApiError)
  raise if (400..499).cover?(status) && ![408, 409, 429].include?(status)
  sleep [headers&.[]("Retry-After").to_i, 1].max * rand(1.0..1.5)
  retry if now < deadline
  raise "the order may be booked: send it again later, or cancel it"
end

order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number }
puts ensure_order(OpenapiClient::EnsureReservation.new(order), now + Integer(seconds)).id
