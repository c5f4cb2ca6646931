# Build the files of a release, and attach them to the workflow's run. This publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # a test takes over an earlier release from the history
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - name: Prepare the runner for the test machines
        run: |
          sudo apt-get update -qq
          sudo apt-get install -qq -y apache2-utils busybox-static docker-registry socat
          sudo iptables --policy FORWARD ACCEPT # Docker's policy can drop their bridged traffic
      - run: sudo env "PATH=$PATH" JOBD_REQUIRE=root,conda,docker,netns scripts/test install

  build:
    needs: [ci, install]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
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
      - run: scripts/release
      - name: Check that the tag names the version
        run: ls "dist/jobd-${GITHUB_REF_NAME#v}.zip"
      - uses: actions/upload-artifact@v7
        with:
          name: jobd-${{ github.ref_name }}
          path: dist/
          if-no-files-found: error
