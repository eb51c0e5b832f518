# Runs all steps with new seeds, and for hours what rarely finds anything.
name: nightly

on:
  workflow_dispatch:
  schedule:
    - cron: '17 1 * * *'

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        steps: [
          tests, lint refusals inventory scripts, alerts dashboards fuzz drills production, settlement-audit replay receipts release,
          race, anywhere, platforms windows, guards compat, tutorial simulation, processes networks-and-disks soak pace,
          witnesses gateways meter-data, browser, install libraries api-documents, twin,
        ]
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/full ${{ matrix.steps }}
      minutes: 200
      keep: ${{ matrix.steps }}

  # Two steps are left: vulnerabilities is never resumed, and readiness needs the results of the gate.
  report:
    needs: full
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/full
      minutes: 60
      report: true

  nightly:
    strategy:
      fail-fast: false
      matrix:
        target: [migration, sim, sim-eras, soak, fuzz, race-all, release-check]
    uses: ./.github/workflows/step.yml
    with:
      command: make nightly NIGHTLY=${{ matrix.target }}
      minutes: 350
