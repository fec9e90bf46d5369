# The loop for `openapi-generator -g ruby`. ../loops.py runs it.
require "json"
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

# The order was booked and then cancelled. Its number never books again.
class Cancelled < StandardError; end
# The order was not booked. After any other error it stays open.
class Refused < StandardError; end

# Returns the reservation or the body of an error, the status and the headers.
def attempt(order)
  OpenapiClient::ReservationsApi.new.ensure_reservation_with_http_info(order)
rescue OpenapiClient::ApiError => error
  [error.response_body, error.code, error.response_headers]
rescue StandardError # an unreadable response
  []
end

# Adds the words of the booking system, and each invalid field.
def explain(problem)
  errors = problem.fetch(:errors, []).map { |error| "#{error[:pointer]} #{error[:detail]}" }
  [problem[:detail], problem[:reason_text], *errors].compact.join("\n")
end

# An error without our problem body comes from a gateway, and says nothing about the order.
def stop_if_final(body)
  problem = JSON.parse(body, symbolize_names: true)
  case problem
  in { code: "booking-rejected", detail: _ }
    raise Refused, "the order was refused: #{explain(problem)}"
  in { code:, detail: _, retry: "never" | "corrected" | "new_key" }
    raise "the order may be booked, so keep it open: #{code}: #{explain(problem)}"
  else nil
  end
rescue JSON::ParserError
  nil
end

def ensure_order(order, deadline)
  while now < deadline
    found, status, headers = attempt(order)
    if found.is_a?(OpenapiClient::Reservation) && [200, 201].include?(status)
      raise Cancelled, "the order is cancelled" if found.status == "cancelled"
      return found
    end
    stop_if_final(found) if found.is_a?(String)
    wait = [headers&.[]("Retry-After").to_i, 1].max
    pause = wait + rand * [wait / 2.0, 5].min
    break if now + pause >= deadline
    sleep pause
  end
  raise "the order may be booked: send it again later, or cancel it"
end

order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number }
puts ensure_order(OpenapiClient::EnsureReservation.new(order), now + Integer(seconds)).id
