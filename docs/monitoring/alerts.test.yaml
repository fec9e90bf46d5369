# promtool test rules docs/monitoring/alerts.test.yaml
# Each alert fires in the first test of its pair and is silent in the second.
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: everything is well
    interval: 15s
    input_series:
      - { series: 'up{job="reservation-api",instance="a"}', values: "1x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="0.1"}', values: "0+9x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="+Inf"}', values: "0+10x80" }
      - { series: 'reservation_api_replays_from_memory_total', values: "1x80" }
      - { series: 'reservation_api_database_reading_age_seconds', values: "1x80" }
      - { series: 'reservation_api_http_answers_total{code="storage-unavailable"}', values: "7x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="book",le="5.0"}', values: "0+10x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="book",le="+Inf"}', values: "0+10x80" }
      - { series: 'reservation_api_booking_gate_waiting', values: "0x52 500x12 0x16" }
      - { series: 'reservation_api_booking_gate_paused', values: "0x54 1x6 0x20" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="done"}', values: "0+10x80" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="unknown"}', values: "0+1x80" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="not accepted"}', values: "3x80" }
      - { series: 'reservation_api_oldest_lapsed_lease_seconds', values: "5x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="release-stale-leases",scheduled_job="release-stale-leases"}', values: "5x80" }
      - { series: 'reservation_api_oldest_unknown_key_seconds', values: "60x80" }
      - { series: 'reservation_api_oldest_promise_at_risk_seconds', values: "0x54 15+15x5 0x20" }
      - { series: 'reservation_api_open_broken_promises', values: "3x20 0x60" }
      - { series: 'reservation_api_oldest_expired_key_seconds', values: "300x80" }
      - { series: 'reservation_api_oldest_webhook_event_seconds', values: "300x80" }
      - { series: 'reservation_api_disabled_webhooks', values: "0x80" }
      - { series: 'reservation_api_uncancelled_bookings', values: "0x56 1x2 0x21" }
      - { series: 'reservation_api_refresh_findings', values: "0x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="refresh-reservations",scheduled_job="refresh-reservations"}', values: "86000x80" }
      - { series: 'reservation_api_webhook_calls_total{result="delivered"}', values: "0+10x80" }
      - { series: 'reservation_api_webhook_calls_total{result="failed"}', values: "0+1x80" }
      - { series: 'reservation_api_database_clock_jump_seconds', values: "0x40 -1x40" }
    alert_rule_test: &silent
      - { eval_time: 15m, alertname: ReservationApiDown }
      - { eval_time: 15m, alertname: ReservationProcessDown }
      - { eval_time: 15m, alertname: ReservationBookingsSlow }
      - { eval_time: 15m, alertname: ReservationBookingSystemSlow }
      - { eval_time: 15m, alertname: ReservationBookingsQueued }
      - { eval_time: 15m, alertname: ReservationGatePaused }
      - { eval_time: 15m, alertname: ReservationDatabaseAway }
      - { eval_time: 15m, alertname: ReservationRequestsNotStored }
      - { eval_time: 15m, alertname: ReservationBookingSystemRejectsUs }
      - { eval_time: 15m, alertname: ReservationBookingSystemFailing }
      - { eval_time: 15m, alertname: ReservationPromiseAtRisk }
      - { eval_time: 15m, alertname: ReservationPromiseBroken }
      - { eval_time: 15m, alertname: ReservationKeysStuck }
      - { eval_time: 15m, alertname: ReservationReleaseJobFails }
      - { eval_time: 15m, alertname: ReservationOutcomesUnknown }
      - { eval_time: 14m30s, alertname: ReservationOrderNotCancelled }
      - { eval_time: 15m, alertname: ReservationCleanupBehind }
      - { eval_time: 15m, alertname: ReservationClockJumped }
      - { eval_time: 15m, alertname: ReservationWebhookLate }
      - { eval_time: 15m, alertname: ReservationWebhookFailing }
      - { eval_time: 15m, alertname: ReservationWebhookOff }
      - { eval_time: 15m, alertname: ReservationBookingsDiffer }
      - { eval_time: 15m, alertname: ReservationRefreshFails }

  - name: only jobs is scraped
    interval: 15s
    input_series:
      - { series: 'reservation_api_build_info{version="1"}', values: "1x80" }
    alert_rule_test:
      - eval_time: 2m
        alertname: ReservationApiDown
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: No `api` process is scraped } }]

  - name: the release job has never run
    interval: 15s
    input_series:
      - { series: 'reservation_api_database_reading_age_seconds', values: "1x80" }
    alert_rule_test:
      - eval_time: 5m
        alertname: ReservationReleaseJobFails
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: No run of the release job succeeds } }]

  - name: only the cleanup has run
    interval: 15s
    input_series:
      - { series: 'reservation_api_database_reading_age_seconds', values: "1x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="delete-expired-keys",scheduled_job="delete-expired-keys"}', values: "5x80" }
    alert_rule_test:
      - eval_time: 5m
        alertname: ReservationReleaseJobFails
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: No run of the release job succeeds } }]

  - name: only the release job has run
    interval: 15s
    input_series:
      - { series: 'reservation_api_database_reading_age_seconds', values: "1x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="release-stale-leases",scheduled_job="release-stale-leases"}', values: "5x80" }
    alert_rule_test:
      - { eval_time: 5m, alertname: ReservationReleaseJobFails }
      - { eval_time: 5m, alertname: ReservationRefreshFails }

  - name: the first requests that cannot be stored begin a series
    interval: 15s
    input_series:
      - { series: 'reservation_api_replays_from_memory_total{instance="a"}', values: "0x80" }
      - { series: 'reservation_api_http_answers_total{instance="a",code="storage-unavailable"}', values: "_x40 30x40" }
    alert_rule_test:
      - eval_time: 11m30s
        alertname: ReservationRequestsNotStored
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: Requests are refused because they cannot be stored } }]
      - { eval_time: 13m, alertname: ReservationRequestsNotStored }

  - name: a new Prometheus finds old refusals
    interval: 15s
    input_series:
      - { series: 'reservation_api_replays_from_memory_total{instance="a"}', values: "_x40 0x40" }
      - { series: 'reservation_api_http_answers_total{instance="a",code="storage-unavailable"}', values: "_x40 30x40" }
    alert_rule_test:
      - { eval_time: 11m30s, alertname: ReservationRequestsNotStored }

  - name: an outage outlasts the promise of a 202
    interval: 15s
    input_series:
      - { series: 'reservation_api_oldest_promise_at_risk_seconds', values: "0x80 15+15x19 0x100" }
      - { series: 'reservation_api_open_broken_promises', values: "0x100 20x70 0x30" }
    alert_rule_test:
      - eval_time: 22m30s
        alertname: ReservationPromiseAtRisk
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: Requests with a 202 have failed for two minutes and wait for the booking system until their deadlines } }]
      - { eval_time: 22m30s, alertname: ReservationPromiseBroken }
      - eval_time: 26m
        alertname: ReservationPromiseBroken
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: Requests with a 202 were given up } }]
      - { eval_time: 45m, alertname: ReservationPromiseBroken }

  - name: everything fails
    interval: 15s
    input_series:
      - { series: 'up{job="reservation-api",instance="a"}', values: "1x80" }
      - { series: 'up{job="reservation-api",instance="b"}', values: "0x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="5.0"}', values: "0+1x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="10.0"}', values: "0+10x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="+Inf"}', values: "0+10x80" }
      - { series: 'reservation_api_replays_from_memory_total', values: "1x80" }
      - { series: 'reservation_api_database_reading_age_seconds{instance="a"}', values: "0+15x80" }
      - { series: 'reservation_api_http_answers_total{code="storage-unavailable"}', values: "0+2x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="book",le="5.0"}', values: "0x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="book",le="10.0"}', values: "0+1x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="book",le="+Inf"}', values: "0+1x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="look up",le="5.0"}', values: "0+99x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="look up",le="10.0"}', values: "0+99x80" }
      - { series: 'reservation_api_booking_call_seconds_bucket{call="look up",le="+Inf"}', values: "0+99x80" }
      - { series: 'reservation_api_booking_gate_waiting', values: "500x80" }
      - { series: 'reservation_api_booking_gate_paused', values: "1x56 0 1x23" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="done"}', values: "0+1x80" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="no connection"}', values: "0+2x80" }
      - { series: 'reservation_api_booking_calls_total{call="book",result="not accepted"}', values: "0+1x80" }
      - { series: 'reservation_api_oldest_lapsed_lease_seconds', values: "0+15x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="release-stale-leases",scheduled_job="release-stale-leases"}', values: "0+15x80" }
      - { series: 'reservation_api_oldest_unknown_key_seconds', values: "0+15x80" }
      - { series: 'reservation_api_oldest_expired_key_seconds', values: "9000x80" }
      - { series: 'reservation_api_oldest_webhook_event_seconds', values: "3700x80" }
      - { series: 'reservation_api_disabled_webhooks', values: "1x80" }
      - { series: 'reservation_api_uncancelled_bookings', values: "1x80" }
      - { series: 'reservation_api_refresh_findings', values: "1x80" }
      - { series: 'reservation_api_job_last_success_age_seconds{job="reservation-api",exported_job="refresh-reservations",scheduled_job="refresh-reservations"}', values: "100000x80" }
      - { series: 'reservation_api_webhook_calls_total{result="delivered"}', values: "0+1x80" }
      - { series: 'reservation_api_webhook_calls_total{result="failed"}', values: "0+10x80" }
      - { series: 'reservation_api_database_clock_jump_seconds', values: "0x40 -600x40" }
    alert_rule_test:
      - eval_time: 15m
        alertname: ReservationProcessDown
        exp_alerts: [{ exp_labels: { severity: ticket, job: reservation-api, instance: b }, exp_annotations: { summary: b (reservation-api) does not answer } }]
      - eval_time: 15m
        alertname: ReservationBookingsSlow
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: A tenth of the callers waits for more than 5 s } }]
      - eval_time: 15m
        alertname: ReservationBookingSystemSlow
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: A tenth of the calls to the booking system takes more than 5 s } }]
      - eval_time: 15m
        alertname: ReservationBookingsQueued
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: Calls have waited for the booking system for five minutes } }]
      - eval_time: 15m
        alertname: ReservationGatePaused
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: Failures or 429s have held calls to the booking system back for minutes } }]
      - eval_time: 15m
        alertname: ReservationDatabaseAway
        exp_alerts: [{ exp_labels: { severity: page, instance: a }, exp_annotations: { summary: a cannot read its database } }]
      - eval_time: 15m
        alertname: ReservationRequestsNotStored
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: Requests are refused because they cannot be stored } }]
      - eval_time: 15m
        alertname: ReservationBookingSystemRejectsUs
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: "The booking system answers 401, 403, 404 or 405: wrong token or address" } }]
      - eval_time: 15m
        alertname: ReservationBookingSystemFailing
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: More than a fifth of the calls to the booking system fail } }]
      - eval_time: 15m
        alertname: ReservationKeysStuck
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: "Keys wait for a worker, so the release job does not run or does not keep up" } }]
      - eval_time: 15m
        alertname: ReservationReleaseJobFails
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: No run of the release job succeeds } }]
      - eval_time: 15m
        alertname: ReservationOutcomesUnknown
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: A key has an unknown outcome for more than ten minutes } }]
      - eval_time: 15m
        alertname: ReservationOrderNotCancelled
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: "A shop has cancelled an order, but its booking stands" } }]
      - eval_time: 15m
        alertname: ReservationBookingsDiffer
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: The refresh job has found a booking at odds with its reservation } }]
      - eval_time: 15m
        alertname: ReservationRefreshFails
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: No run of the refresh job has succeeded for a day } }]
      - eval_time: 15m
        alertname: ReservationWebhookFailing
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: More than half of the calls to webhooks fail } }]
      - eval_time: 15m
        alertname: ReservationWebhookOff
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: A 410 or a move to another booking system has disabled a webhook } }]
      - eval_time: 15m
        alertname: ReservationWebhookLate
        exp_alerts:
          [{ exp_labels: { severity: ticket }, exp_annotations: { summary: An event has waited for its webhook for more than an hour } }]
      - eval_time: 15m
        alertname: ReservationCleanupBehind
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: The cleanup does not keep up } }]
      - eval_time: 15m
        alertname: ReservationClockJumped
        exp_alerts: [{ exp_labels: { severity: page }, exp_annotations: { summary: "The clock of the database server has jumped, so leases end too early or too late" } }]

  - name: the cleanup deletes the keys, but never finishes its other steps
    interval: 1m
    input_series:
      - { series: 'reservation_api_oldest_expired_key_seconds{instance="a"}', values: "60x150" }
      - { series: 'reservation_api_cleanup_unfinished{instance="a"}', values: "0x9 1x140" }
      - { series: 'reservation_api_cleanup_unfinished{instance="b"}', values: "0x150" }
    alert_rule_test:
      - { eval_time: 2h, alertname: ReservationCleanupBehind }
      - eval_time: 2h25m
        alertname: ReservationCleanupBehind
        exp_alerts: [{ exp_labels: { severity: ticket }, exp_annotations: { summary: The cleanup does not keep up } }]

  - name: a process is replaced while its cleanup is unfinished
    interval: 1m
    input_series:
      - { series: 'reservation_api_cleanup_unfinished{instance="a"}', values: "0x60 1x14 stale" }
    alert_rule_test:
      - { eval_time: 3h13m, alertname: ReservationCleanupBehind }

  - name: a caller waits for an approval
    interval: 15s
    input_series:
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="10"}', values: "0x80" }
      - { series: 'reservation_api_http_request_seconds_bucket{method="POST",le="+Inf"}', values: "0+1x80" }
      - { series: 'reservation_api_keys_waiting_for_approval', values: "1x80" }
    alert_rule_test:
      - { eval_time: 15m, alertname: ReservationBookingsSlow }

  - name: two processes keep restarting, and two others are upgraded and rolled back
    interval: 15s
    input_series:
      - { series: 'reservation_api_sql_statements_total{job="reservation-api",instance="a"}', values: "900+30x20 70 62 stale 75 58 90+30x80" }
      - { series: 'reservation_api_sql_statements_total{job="reservation-api",instance="b"}', values: "900+30x10 50+30x10 50+30x80" }
      - { series: 'reservation_api_process_cpu_seconds_total{job="reservation-jobs",instance="c"}', values: "90+1x10 1+1x10 1+1x80" }
      - { series: 'reservation_api_process_cpu_seconds_total{job="reservation-jobs",instance="d"}', values: "90+1x20 0.3 0.2 0.4 0.3 1+1x80" }
    alert_rule_test:
      - { eval_time: 5m, alertname: ReservationProcessRestarts }
      - eval_time: 7m
        alertname: ReservationProcessRestarts
        exp_alerts:
          - exp_labels: { severity: ticket, job: reservation-api, instance: a }
            exp_annotations: { summary: a (reservation-api) keeps restarting }
          - exp_labels: { severity: ticket, job: reservation-jobs, instance: d }
            exp_annotations: { summary: d (reservation-jobs) keeps restarting }
      - { eval_time: 25m, alertname: ReservationProcessRestarts }
