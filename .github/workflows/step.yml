# One job of the other workflows: it runs a command as root on Linux. The steps of .ci/steps that pass leave
# their results in an artifact, so that a last job can resume from all of them and write one report.
name: step

on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
      minutes: {type: number, required: true}
      keep: {type: string, default: '', description: the name under which the results are kept}
      report: {type: boolean, default: false, description: fetch all kept results and upload the report}

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04 # later ones lack the package qemu-user-static
    timeout-minutes: ${{ inputs.minutes }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the programs of releases are built from the history
      - uses: actions/setup-go@v7
        with:
          go-version: oldstable # as in release.yml, so that the tested programs are the released ones
          check-latest: true # the newest patch
          cache-dependency-path: '**/go.sum'
      - uses: actions/download-artifact@v8
        if: inputs.report
        with:
          pattern: passed-*
          merge-multiple: true
          path: bin/passed
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq strace e2fsprogs iproute2
      - run: sudo env "PATH=$PATH" "HOME=$HOME" ${{ inputs.command }}
      - uses: actions/upload-artifact@v7
        if: inputs.keep != ''
        with:
          name: passed-${{ inputs.keep }}
          path: bin/passed
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v7
        if: inputs.report && !cancelled()
        with:
          name: gate-report
          path: gate-report.json
          if-no-files-found: error
          overwrite: true
