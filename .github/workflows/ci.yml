# This runs .ci/run, which people can run too.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        steps: [tests, guards, lint, refusals inventory settlement-audit scripts]
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/run ${{ matrix.steps }}
      minutes: 60

  # The two commands of README.md, with the Go that it names. The system tests need Linux.
  macos:
    runs-on: macos-26
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: '1.26'
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - run: go run ./cmd/tallyvault demo
      - run: go test ./...
