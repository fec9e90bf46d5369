// The loop for `openapi-generator -g java --library native`. ../loops.py runs it.

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.ApiResponse;
import org.openapitools.client.api.ReservationsApi;
import org.openapitools.client.model.EnsureReservation;
import org.openapitools.client.model.Reservation;
import org.openapitools.client.model.ReservationStatus;

public final class Loop {
  private static final ObjectMapper JSON = new ObjectMapper();

  /** The order was booked and then cancelled. Its number never books again. */
  @SuppressWarnings("serial")
  static final class Cancelled extends Exception {
    Cancelled() {
      super("the order is cancelled");
    }
  }

  /** The order was not booked. After any other error it stays open. */
  @SuppressWarnings("serial")
  static final class Refused extends Exception {
    Refused(String cause) {
      super("the order was refused: " + cause);
    }
  }

  /** Adds the words of the booking system, and each invalid field. */
  static String explain(JsonNode problem) {
    StringBuilder text = new StringBuilder(problem.path("detail").asText());
    if (problem.hasNonNull("reason_text")) {
      text.append("\n" + problem.path("reason_text").asText());
    }
    for (JsonNode error : problem.path("errors")) {
      text.append("\n" + error.path("pointer").asText() + " " + error.path("detail").asText());
    }
    return text.toString();
  }

  /** An error without our problem body comes from a gateway, and says nothing about the order. */
  static void stopIfFinal(String body) throws Refused {
    JsonNode problem;
    try {
      problem = JSON.readTree(body == null ? "" : body);
    } catch (JsonProcessingException notJson) {
      return;
    }
    String code = problem.path("code").asText();
    if (code.equals("booking-rejected")) {
      throw new Refused(explain(problem));
    }
    if (Set.of("never", "corrected", "new_key").contains(problem.path("retry").asText())) {
      throw new IllegalStateException(
          "the order may be booked, so keep it open: " + code + ": " + explain(problem));
    }
  }

  /** Adds jitter to Retry-After, so that many clients do not retry at once. */
  static Duration pause(Map<String, List<String>> headers) {
    String after = headers.getOrDefault("Retry-After", List.of("")).get(0);
    double wait = after.matches("[0-9]+") ? Math.max(1, Double.parseDouble(after)) : 1;
    return Duration.ofMillis((long) (1000 * (wait + Math.random() * Math.min(wait / 2, 5))));
  }

  /** The SDK's own timeout ends with the headers, so a stalled body would block forever. */
  static ApiResponse<Reservation> attempt(ReservationsApi api, EnsureReservation order)
      throws ApiException, InterruptedException {
    FutureTask<ApiResponse<Reservation>> call =
        new FutureTask<>(() -> api.ensureReservationWithHttpInfo(order, null));
    Thread thread = new Thread(call);
    thread.setDaemon(true);
    thread.start();
    try {
      return call.get(40, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException failure) {
      Throwable cause = failure.getCause();
      throw cause instanceof ApiException ? (ApiException) cause : new ApiException(failure);
    } finally {
      call.cancel(true);
    }
  }

  static Reservation ensure(ReservationsApi api, EnsureReservation order, Duration limit)
      throws Cancelled, Refused, TimeoutException, InterruptedException {
    long start = System.nanoTime();
    while (true) {
      Map<String, List<String>> headers = Map.of();
      try {
        ApiResponse<Reservation> response = attempt(api, order);
        Reservation found = response.getData();
        boolean isFinal = Set.of(200, 201).contains(response.getStatusCode());
        if (isFinal && found != null && found.getId() != null && found.getStatus() != null) {
          if (found.getStatus() == ReservationStatus.CANCELLED) {
            throw new Cancelled();
          }
          return found;
        }
        headers = response.getHeaders();
      } catch (ApiException error) { // also for no response, or an unreadable one
        stopIfFinal(error.getResponseBody());
        if (error.getResponseHeaders() != null) {
          headers = error.getResponseHeaders().map();
        }
      }
      Duration pause = pause(headers);
      if (pause.compareTo(limit.minusNanos(System.nanoTime() - start)) >= 0) {
        throw new TimeoutException("the order may be booked: send it again later, or cancel it");
      }
      Thread.sleep(pause.toMillis());
    }
  }

  public static void main(String[] args) throws Exception {
    String url = args[0], token = args[1], number = args[2], seconds = args[3];
    ApiClient client = new ApiClient();
    client.updateBaseUri(url);
    client.setReadTimeout(Duration.ofSeconds(40));
    client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + token));
    EnsureReservation order = new EnsureReservation().itemCode("ROOM").quantity(1);
    order.reservedBy(number).clientReference(number);
    Duration limit = Duration.ofSeconds(Long.parseLong(seconds));
    System.out.println(ensure(new ReservationsApi(client), order, limit).getId());
  }
}
