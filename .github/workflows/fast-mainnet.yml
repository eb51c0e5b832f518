# Runs the release gate and keeps its report, which "tallyvault readiness" reads.
name: fast-mainnet

on:
  workflow_dispatch:
  push:
    branches: [main]
    paths: [CHANGELOG.md] # each release changes it

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: '1.26'
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - run: sudo env "PATH=$PATH" "HOME=$HOME" make gate
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: gate-report
          path: gate-report.json
          if-no-files-found: error
