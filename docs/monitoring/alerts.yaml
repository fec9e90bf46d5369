# Prometheus alert rules. docs/operate/monitoring.md says what to do for each.
groups:
  - name: reservation-api
    rules:
      - alert: ReservationApiDown
        # Only `api` has this metric; `jobs` may still be scraped.
        expr: absent(reservation_api_replays_from_memory_total)
        for: 1m
        labels: { severity: page }
        annotations: { summary: No `api` process is scraped }

      - alert: ReservationProcessDown
        # The jobs of Prometheus are named in docs/monitoring/prometheus.yaml.
        expr: up{job=~"reservation-(api|jobs)"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} ({{ $labels.job }}) does not answer" }

      - alert: ReservationProcessRestarts
        # The rules above miss a process that is back within a minute. Each start sets its counters to zero.
        # Two short lives often count equally many statements. Processor time shows more restarts, but only Linux reports it.
        expr: >
          resets(reservation_api_process_cpu_seconds_total[15m]) >= 3
          or resets(reservation_api_sql_statements_total[15m]) >= 3
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} ({{ $labels.job }}) keeps restarting" }

      - alert: ReservationBookingsSlow
        # A caller who waits for a manager's approval is no fault. The next rules see a slow system meanwhile.
        expr: >
          histogram_quantile(0.9, sum by (le) (rate(reservation_api_http_request_seconds_bucket{method="POST"}[2m]))) > 5
          unless on () max(max_over_time(reservation_api_keys_waiting_for_approval[3m])) > 0
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: A tenth of the callers waits for more than 5 s }

      - alert: ReservationBookingSystemSlow
        # The rule above misses callers who hang up early or get a 202.
        expr: >
          histogram_quantile(0.9, sum by (le) (rate(reservation_api_booking_call_seconds_bucket{call!="look up"}[2m]))) > 5
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: A tenth of the calls to the booking system takes more than 5 s }

      - alert: ReservationBookingsQueued
        expr: max(min_over_time(reservation_api_booking_gate_waiting[2m])) > 0
        for: 3m
        labels: { severity: ticket }
        annotations: { summary: Calls have waited for the booking system for five minutes }

      - alert: ReservationGatePaused
        # The gauge is 0 for a moment if a probe is due and no call waits.
        expr: max(avg_over_time(reservation_api_booking_gate_paused[2m])) > 0.8
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: Failures or 429s have held calls to the booking system back for minutes }

      - alert: ReservationDatabaseAway
        expr: reservation_api_database_reading_age_seconds > 30
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot read its database" }

      - alert: ReservationRequestsNotStored
        # Such a series begins with its first refusal, which `rate` misses. So a new series of a known process counts too.
        expr: >
          sum(rate(reservation_api_http_answers_total{code="storage-unavailable"}[2m])) > 0
          or count(
            (reservation_api_http_answers_total{code="storage-unavailable"} unless reservation_api_http_answers_total offset 2m)
            and on (job, instance) reservation_api_replays_from_memory_total offset 2m
          )
        for: 1m
        labels: { severity: page }
        annotations: { summary: Requests are refused because they cannot be stored }

      - alert: ReservationBookingSystemRejectsUs
        expr: sum(increase(reservation_api_booking_calls_total{result="not accepted"}[5m])) > 0
        labels: { severity: page }
        annotations: { summary: "The booking system answers 401, 403, 404 or 405: wrong token or address" }

      - alert: ReservationBookingSystemFailing
        expr: >
          sum(rate(reservation_api_booking_calls_total{result=~"unknown|no connection|busy"}[5m]))
          / sum(rate(reservation_api_booking_calls_total[5m])) > 0.2
        for: 2m
        labels: { severity: page }
        annotations: { summary: More than a fifth of the calls to the booking system fail }

      - alert: ReservationPromiseAtRisk
        # `attention list` says how many wait, and why. The gauge leaves out a request that only waits for the end of one lost call.
        expr: max(reservation_api_oldest_promise_at_risk_seconds) > 120
        labels: { severity: page }
        annotations: { summary: Requests with a 202 have failed for two minutes and wait for the booking system until their deadlines }

      - alert: ReservationPromiseBroken
        # The database has them, so it does not matter which process gave them up.
        expr: max(reservation_api_open_broken_promises) > 0
        labels: { severity: page }
        annotations: { summary: Requests with a 202 were given up }

      - alert: ReservationKeysStuck
        expr: max(reservation_api_oldest_lapsed_lease_seconds) > 120
        for: 1m
        labels: { severity: page }
        annotations: { summary: "Keys wait for a worker, so the release job does not run or does not keep up" }

      - alert: ReservationReleaseJobFails
        # The series is absent until the job first succeeds. `count` drops the label that `absent` adds.
        expr: >
          min(reservation_api_job_last_success_age_seconds{scheduled_job="release-stale-leases"}) > 60
          or count(absent(reservation_api_job_last_success_age_seconds{scheduled_job="release-stale-leases"}))
          and on() count(reservation_api_database_reading_age_seconds) > 0
        for: 2m
        labels: { severity: page }
        annotations: { summary: No run of the release job succeeds }

      - alert: ReservationOutcomesUnknown
        expr: max(reservation_api_oldest_unknown_key_seconds) > 600
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: A key has an unknown outcome for more than ten minutes }

      - alert: ReservationOrderNotCancelled
        expr: max(reservation_api_uncancelled_bookings) > 0
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: "A shop has cancelled an order, but its booking stands" }

      - alert: ReservationBookingsDiffer
        expr: max(reservation_api_refresh_findings) > 0
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: The refresh job has found a booking at odds with its reservation }

      - alert: ReservationRefreshFails
        # The job is optional, so the rule is silent until its first success. It allows a nightly schedule.
        expr: min(reservation_api_job_last_success_age_seconds{scheduled_job="refresh-reservations"}) > 90000
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: No run of the refresh job has succeeded for a day }

      - alert: ReservationWebhookFailing
        # It cannot fire if cron runs the webhook job, because nothing scrapes that process. The next rule still works.
        expr: >
          sum(rate(reservation_api_webhook_calls_total{result="failed"}[5m]))
          / sum(rate(reservation_api_webhook_calls_total[5m])) > 0.5
        for: 1m
        labels: { severity: ticket }
        annotations: { summary: More than half of the calls to webhooks fail }

      - alert: ReservationWebhookLate
        expr: max(reservation_api_oldest_webhook_event_seconds) > 3600
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: An event has waited for its webhook for more than an hour }

      - alert: ReservationWebhookOff
        expr: max(reservation_api_disabled_webhooks) > 0
        labels: { severity: ticket }
        annotations: { summary: A 410 or a move to another booking system has disabled a webhook }

      - alert: ReservationClockJumped
        expr: max(abs(delta(reservation_api_database_clock_jump_seconds[30m]))) > 5
        labels: { severity: page }
        annotations: { summary: "The clock of the database server has jumped, so leases end too early or too late" }

      - alert: ReservationCleanupBehind
        expr: |
          max(reservation_api_oldest_expired_key_seconds) > 7200
          or max(min_over_time(reservation_api_cleanup_unfinished[2h]) and reservation_api_cleanup_unfinished) == 1
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: The cleanup does not keep up }
