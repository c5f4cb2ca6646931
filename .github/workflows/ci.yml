# The checks and the test stages that need no root. `.ci/run` adds the others on a Debian machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/check

  test:
    strategy:
      fail-fast: false
      matrix:
        stage: [quick, slow, sim, ui, lowest, upgrade]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # the tests install earlier releases from the history
      - run: scripts/test "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
          JOBD_REQUIRE: ${{ matrix.stage == 'ui' && 'browser' || '' }} # the runner has Chromium
