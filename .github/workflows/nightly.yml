# Runs all steps with new seeds, and for hours what rarely finds anything.
name: nightly

on:
  workflow_dispatch:
  schedule:
    - cron: '17 1 * * *'

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        target: [full, nightly]
    runs-on: ubuntu-latest
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the programs of releases are built from the history
      - uses: actions/setup-go@v5
        with:
          go-version: '1.26'
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq strace e2fsprogs iproute2
      - run: sudo env "PATH=$PATH" "HOME=$HOME" make ${{ matrix.target }}
