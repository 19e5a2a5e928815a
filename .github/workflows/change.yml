# The CI suite, for each change.
name: Change
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: browser-${{ matrix.system }}
          path: test/e2e/failures
          if-no-files-found: ignore
