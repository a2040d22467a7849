name: README

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  commands:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make build
      - name: make up, and make down
        run: |
          make up &
          for _ in $(seq 90); do .build/raftkv set a 1 && break; sleep 1; done
          sleep 5
          test "$(.build/raftkv get a)" = 1
          make down
          wait $!
      - name: Five things to try
        run: sh tests/portable/quickstart.sh
      - run: .build/raftkv demo --pace auto
      - run: make test
      - run: go test ./kv/admin/localcluster
