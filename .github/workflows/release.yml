# Publishes the files of "make release" for a version tag. The job that runs the source cannot write
# to the repository, and the job that can write runs none of the source.
name: release

on:
  push:
    tags: ['v*']

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    outputs:
      tools: ${{ steps.tools.outputs.versions }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: .ci/tag "$GITHUB_REF_NAME"
      - uses: actions/setup-go@v7
        with:
          go-version: oldstable # the older of the two supported versions, as in step.yml
          check-latest: true # the newest patch
          cache: false # no other run contributes to a release
      - run: sudo env "SCRATCH=$RUNNER_TEMP" .ci/need buildah buildah --no-install-recommends
      - run: make inventory-check
      - run: make release IMAGES='amd64 arm64'
      - id: tools
        run: echo "versions=$(go env GOVERSION) and $(buildah --version)" >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
      - run: sha256sum --check --strict SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "$NOTES" SHA256SUMS tallyvault-*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          NOTES: >-
            Built with ${{ needs.build.outputs.tools }}.
            CHANGELOG.md lists the changes, and runbooks/install.md shows how to reproduce the checksums.
