name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash # with pipefail

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
        go: [1.27.x, stable]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: make build
      - name: make up, and make down
        timeout-minutes: 5
        run: |
          make up &
          for _ in $(seq 90); do .build/raftkv set a 1 && break; sleep 1; done
          sleep 5
          value=$(.build/raftkv get a) || true
          make down
          wait $!
          test "$value" = 1
      # These steps are independent, so one run shows all their failures.
      - name: Five things to try
        if: ${{ !cancelled() }}
        run: sh tests/portable/quickstart.sh 2>&1 | tee .build/quickstart.log
      - if: ${{ !cancelled() }}
        run: .build/raftkv demo --pace auto 2>&1 | tee .build/demo.log
      - if: ${{ !cancelled() }}
        run: make test 2>&1 | tee .build/test.log
      - if: ${{ !cancelled() }}
        run: go test -count=1 ./kv/admin/localcluster ./tests/cluster 2>&1 | tee .build/localcluster.log
      - if: ${{ !cancelled() }}
        run: make playground
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.os }}-${{ matrix.go }}
          include-hidden-files: true
          path: |
            .build/*.log
            raftkv-data/*/log
            raftkv-data/*/console.log

  gate:
    runs-on: ubuntu-24.04 # it has redis-server 7.0, with which the tests compare replies
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the linter and the upgrade test need earlier commits
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - name: Install programs, and allow the user namespaces of the browser and the macOS imitation
        run: |
          sudo env "PATH=$PATH" sh tests/setup.sh
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: mkdir -p .build && .ci/run 2>&1 | tee .build/gate.log
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-gate
          include-hidden-files: true
          path: |
            .build/gate.log
            .build/artifacts

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier commits
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      # As root, because the tests of full disks, networks and packages are skipped otherwise.
      - run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          sudo env "PATH=$PATH" make test-long SHARD=${{ matrix.shard }}/6
      - if: ${{ !cancelled() }}
        run: sudo chown -R "$USER" .build
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: long-${{ matrix.shard }}
          include-hidden-files: true
          path: |
            .build/results
            .build/artifacts

  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make vuln # it also fails if the database cannot be reached
