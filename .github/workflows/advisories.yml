# An advisory can appear without any change here, so this runs by the calendar.
name: Security advisories

on:
  schedule:
    - cron: "17 4 * * *"
  pull_request:
    paths: ["**/Cargo.lock", deny.toml]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make advisories
