# CONTRIBUTING.md and test/long/README.md describe both tiers.
name: checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the compatibility tests build the last release
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - uses: ./.github/actions/languages
      - run: .ci/run

  # These jobs don't block a merge, because no result on their platforms is known yet.
  platforms:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    continue-on-error: true
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: make test

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    concurrency: long
    permissions:
      contents: write # to commit the table
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - uses: ./.github/actions/languages
      - name: Install the checks' tools
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends strace wine64 qemu-user binutils-mingw-w64-x86-64
          go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - name: Permit strace to attach to running members
        run: sudo sysctl -w kernel.yama.ptrace_scope=0
      - run: make test-long FOR=3h
        timeout-minutes: 330 # leaves time to save the results
      - name: Commit the table
        if: always()
        run: |
          git diff --quiet test/long/README.md && exit 0
          git config user.name 'github-actions[bot]'
          git config user.email 'github-actions[bot]@users.noreply.github.com'
          git commit -m 'long: record the results' test/long/README.md
          git pull --rebase --autostash
          git push
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: long-checks
          path: |
            bin/long/*.log
            bin/figures
            sim/mutants/results.ndjson
