# Runs .ci/run on the distribution that it is developed on. The outside suites are skipped.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: debian:12
      # The tests use io_uring and make namespaces, which Docker's defaults forbid.
      options: --privileged --init
    steps:
      - name: Install git for the checkout
        run: apt-get update -q && apt-get install -qy ca-certificates git
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Run all checks
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: build/ci
