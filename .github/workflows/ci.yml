name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The scripts install Debian's packages. .ci/manifests makes a network namespace.
    container:
      image: rust:bookworm
      options: --init --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run

  # What a new contributor types first, before any other program is installed.
  plain:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: rust:bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: make test

  # This job has not run yet. .ci/manifests starts the same programs without Docker.
  compose:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      COMPOSE_FILE: docs/deployment/compose.yaml
      POSTGRES_PASSWORD: only-for-this-job
      TOKEN: a-token-only-for-this-job
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker compose up --build --wait
      - name: Book once, and retry
        run: |
          for response in first retry; do
            curl -sS --fail-with-body -o "$response" http://127.0.0.1:8000/reservations -H "Authorization: Bearer $TOKEN" \
              -H 'Idempotency-Key: "first"' --json '{"item_code":"ROOM-101","quantity":1,"reserved_by":"taro"}'
          done
          cmp first retry
          docker compose run --rm -T jobs reservation-ctl bookings refresh --dry-run | grep '^1 same'
      - if: failure()
        run: docker compose logs

  compat:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # the released version is in the history
      - run: make compat
