name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: gate
            command: .ci/run
          - name: sanitized  # These stages would take the gate beyond an hour.
            command: >-
              test/run.sh --ci --only
              build-release,planted-faults,build-asan,system-asan,whole-fleet-asan
    container:
      image: debian:13
      options: --privileged --init  # The tests create network and mount namespaces.
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # Some checks read earlier commits.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6  # .ci/run installs Python, Java, Maven and Node.js.
        with:
          go-version-file: test/linearizability/go.mod
          cache: false
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/naru
          key: caches-${{ matrix.name }}-${{ github.sha }}
          restore-keys: caches-${{ matrix.name }}-
      - run: ${{ matrix.command }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs-${{ matrix.name }}
          path: build/test-logs/*.log
