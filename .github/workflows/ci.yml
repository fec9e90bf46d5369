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
    timeout-minutes: 120
    # The scripts install Debian's packages. .ci/manifests makes a network namespace.
    container:
      image: rust:bookworm
      options: --init --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined
    # .ci/run denies warnings, so a new lint of the newest Rust would fail it without any change of ours.
    env:
      RUSTUP_TOOLCHAIN: "1.100.1"
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      # RUSTUP_TOOLCHAIN also overrides the components of rust-toolchain.toml.
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: .ci/run --all

  # What a new contributor types first, before any other program is installed. It uses the newest Rust.
  plain:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: rust:bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make test

  # This job has not run on GitHub yet. docs/operate/containers.md says what was tested.
  compose:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make test-containers
