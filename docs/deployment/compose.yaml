# POSTGRES_PASSWORD='...' TOKEN='...' docker compose -f docs/deployment/compose.yaml up --build
# It books in the sandbox. For a real booking system, keep BOOKING_URL and the settings without a value below in a file
# outside the checkout, and pass it with --env-file: docs/operate/containers.md#compose.
# The containers see the folder MAPPINGS as /mappings:
#   MAPPINGS=/srv/mappings BOOKING_PROTOCOL=rest BOOKING_MAPPING=/mappings/pretix.toml
# No other variable reaches them. Add a line without a value for each secret of your mapping.
x-always: &always
  # After a reboot, too.
  restart: unless-stopped
  logging: { driver: local, options: { max-size: 20m, max-file: "5" } }
services:
  api:
    <<: *always
    # Each project has its own tag, or a trial's version would migrate the live database.
    image: &image reservation-api:${COMPOSE_PROJECT_NAME:-trial}
    build: { context: ../.., dockerfile: docs/deployment/Dockerfile }
    environment: &settings
      DATABASE_URL: postgres://reservation@database/reservation
      # In the URL, a / or a # of the password would need escaping.
      PGPASSWORD: ${POSTGRES_PASSWORD:?}
      BOOKING_URL: ${BOOKING_URL:-http://sandbox:8001}
      # A real database refuses this URL, so a start without your variables fails instead of faking bookings.
      BOOKING_SANDBOX_URL: http://sandbox:8001
      API_TOKENS: demo:${TOKEN:?}
      SCHEDULER: "off"
      DRAIN_DELAY: 5s
      # A name without a value gets yours, or else stays unset. docs/reference/settings.md explains them.
      # Database
      DATABASE_POOL:
      DATABASE_ACQUIRE_TIMEOUT:
      # Booking system
      BOOKING_TOKEN:
      BOOKING_CLIENT_CERTIFICATE:
      BOOKING_PROXY:
      WEBHOOK_PROXY:
      BOOKING_PROTOCOL:
      BOOKING_MAPPING:
      OCTO_ITEMS:
      OCTO_CAPABILITIES:
      OCTO_ENV:
      BOOKING_TIMEOUT:
      BOOKING_CONNECT_TIMEOUT:
      BOOKING_CONCURRENCY:
      BOOKING_RATE:
      BOOKING_IDEMPOTENT:
      BOOKING_LOOKUP:
      BOOKING_PARTIAL_PATCH:
      BOOKING_STATUSES:
      BOOKING_KEY_RETENTION:
      ABSENT_AFTER:
      ANSWER_WITHIN:
      RETRY_ACCEPTED_FOR:
      RECOVERY_CALLS:
      ON_ABSENT:
      SSL_CERT_FILE:
      SSL_CERT_DIR:
      # Keys
      LEASE:
      KEY_RETENTION:
      PUBLIC_URL:
      # Jobs
      RELEASE_SCHEDULE:
      CLEANUP_SCHEDULE:
      REFRESH_SCHEDULE:
      REFRESH_FOLLOWS_CHANGES:
      SHUTDOWN_GRACE:
      # API
      ON_DUPLICATE:
      WAIT_LIMIT:
      KEY_SYNTAX:
      ANSWER_CACHE:
      BODY_LIMIT:
      BODY_TIMEOUT:
      IDLE_TIMEOUT:
      REQUEST_MEMORY:
      RATE_LIMIT:
      CORS_ORIGINS:
      # Log and traces
      LOG_FORMAT:
      RUST_LOG:
      OTEL_EXPORTER_OTLP_ENDPOINT:
      OTEL_EXPORTER_OTLP_HEADERS:
      OTEL_EXPORTER_OTLP_TIMEOUT:
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT:
      OTEL_EXPORTER_OTLP_TRACES_HEADERS:
      OTEL_EXPORTER_OTLP_TRACES_TIMEOUT:
      OTEL_SERVICE_NAME:
      OTEL_RESOURCE_ATTRIBUTES:
      OTEL_TRACES_EXPORTER:
      OTEL_TRACES_SAMPLER:
      OTEL_TRACES_SAMPLER_ARG:
      OTEL_BSP_SCHEDULE_DELAY:
      OTEL_BSP_MAX_QUEUE_SIZE:
      OTEL_BSP_MAX_EXPORT_BATCH_SIZE:
      OTEL_SDK_DISABLED:
    volumes: &mappings ["${MAPPINGS:-../../mappings}:/mappings:ro"]
    ports: ["127.0.0.1:8000:8000"]
    read_only: true
    tmpfs: [/data]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 40s
    healthcheck:
      test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/8000 && printf "GET /health/live HTTP/1.0\r\nHost: localhost\r\n\r\n" >&3 && head -1 <&3 | grep -q " 200 "']
      interval: 5s
      # A start may migrate, and its lookups keep to BOOKING_RATE.
      start_period: 5m
    depends_on: { database: { condition: service_healthy } }
  jobs:
    <<: *always
    image: *image
    # `api` builds the image. Without this line, the first start asks Docker Hub for one of that name.
    pull_policy: never
    command: [jobs]
    environment: *settings
    volumes: *mappings
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 40s
    depends_on: { database: { condition: service_healthy } }
  sandbox:
    <<: *always
    image: *image
    pull_policy: never
    command: [api, sandbox]
    environment: { SANDBOX_LISTEN: "0.0.0.0:8001" }
  database:
    <<: *always
    image: postgres:17
    environment: { POSTGRES_USER: reservation, POSTGRES_PASSWORD: "${POSTGRES_PASSWORD:?}" }
    volumes: ["database:/var/lib/postgresql/data"]
    # While the image creates the database, a temporary server already responds on the Unix socket.
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, reservation], interval: 2s, retries: 30 }
volumes:
  database:
