# The full suite, each night with a new seed.
name: Night
on:
  schedule:
    - cron: "20 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests run programs of released commits.
          fetch-depth: 0
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends nginx haproxy prometheus caddy age
      # The tests fetch Jaeger with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      # The operator sequences mount small disks in user namespaces.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run all
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: browser
          path: test/e2e/failures
          if-no-files-found: ignore
