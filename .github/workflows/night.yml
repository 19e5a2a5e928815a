# The full suite, each night with a new seed. Each stage has its own job.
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
    strategy:
      fail-fast: false
      matrix:
        # `pnpm test list all` prints these, and a test compares the two lists.
        stage:
          - lint
          - types
          - unit
          - simulation
          - contract
          - processes-1
          - processes-2
          - processes-3
          - operators-1
          - operators-2
          - operators-3
          - releases-1
          - releases-2
          - releases-3
          - releases-4
          - packages
          - chaos
          - browser
          - soak
    # A stage has a budget of 40 minutes, and the soak takes 60. The margin is for the installation and for a slow runner.
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests run programs of released commits.
          fetch-depth: 0
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends nginx haproxy prometheus caddy age postgresql
      # The tests fetch Jaeger with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      # The operator sequences mount small disks in user namespaces.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run all ${{ matrix.stage }}
      - if: failure() && matrix.stage == 'browser'
        uses: actions/upload-artifact@v6
        with:
          name: browser
          path: test/e2e/failures
          if-no-files-found: ignore
