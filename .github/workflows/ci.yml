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
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: '1.26'
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run

  # The program also runs on macOS, where only the tests run.
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: '1.26'
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - run: go test ./...
      - run: make system
