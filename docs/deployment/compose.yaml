# POSTGRES_PASSWORD='...' TOKEN='...' docker compose -f docs/deployment/compose.yaml up --build
# It books in the sandbox. For a real booking system, keep BOOKING_URL and the settings without a value below in a file
# outside the checkout, and pass it with --env-file: docs/operate/containers.md#compose.
# The containers see the folder MAPPINGS as /mappings:
#   MAPPINGS=/srv/mappings BOOKING_PROTOCOL=rest BOOKING_MAPPING=/mappings/pretix.toml
# No other variable reaches them. Add a line for each further setting, and for each secret of your mapping.
x-always: &always
  # After a reboot, too.
  restart: unless-stopped
  logging: { driver: local, options: { max-size: 20m, max-file: "5" } }
services:
  api:
    <<: *always
    image: reservation-api
    build: { context: ../.., dockerfile: docs/deployment/Dockerfile }
    environment: &settings
      DATABASE_URL: postgres://reservation@database/reservation
      # In the URL, a / or a # of the password would need escaping.
      PGPASSWORD: ${POSTGRES_PASSWORD:?}
      BOOKING_URL: ${BOOKING_URL:-http://sandbox:8001}
      # A real database refuses this URL, so a start without your variables fails instead of faking bookings.
      BOOKING_SANDBOX_URL: http://sandbox:8001
      BOOKING_TOKEN:
      BOOKING_PROTOCOL:
      BOOKING_MAPPING:
      BOOKING_RATE:
      OCTO_ITEMS:
      API_TOKENS: demo:${TOKEN:?}
      SCHEDULER: "off"
      DRAIN_DELAY: 5s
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
    image: reservation-api
    command: [jobs]
    environment: *settings
    volumes: *mappings
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 40s
    depends_on: { database: { condition: service_healthy } }
  sandbox:
    <<: *always
    image: reservation-api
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
