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
    strategy:
      fail-fast: false
      matrix:
        steps: [lint inventory, tests, settlement-audit replay, alerts dashboards fuzz, drills, production, race]
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/gate ${{ matrix.steps }}
      minutes: 45
      keep: ${{ matrix.steps }}

  report:
    needs: gate
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/gate --resume
      minutes: 15
      report: true
