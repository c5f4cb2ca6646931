# The stages of `.ci/run`, with the same requirements, each on a machine of its own.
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
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: scripts/check
        env:
          JOBD_REQUIRE: shellcheck # the runner's image has it

  test:
    strategy:
      fail-fast: false
      matrix:
        stage:
          - quick
          - slow --deselect tests/integration/
          - slow --deselect tests/cluster/ --deselect tests/docs/ --deselect tests/environments/ --deselect tests/unit/
          - sim
          - ui
          - upgrade
          - lowest
          - python
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the tests install earlier releases from the history
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo iptables --policy FORWARD ACCEPT # Docker's policy can drop bridged traffic
      # The tests of isolation drop root, and Ubuntu keeps user namespaces from ordinary users.
      - run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      - name: Run the stage as root
        run: |
          sudo env "PATH=$PATH" bash -ec "
            source .ci/requirements
            scripts/test $STAGE"
        env:
          STAGE: ${{ matrix.stage }}
