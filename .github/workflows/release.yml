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

  build:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/release
      - name: Check that the tag names the version
        run: ls "dist/jobd-${GITHUB_REF_NAME#v}.zip"
      - uses: actions/upload-artifact@v6
        with:
          name: jobd-${{ github.ref_name }}
          path: dist/
          if-no-files-found: error
