name: ci

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  SCALE: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag') && 'full' || 'small' }}

jobs:
  parts:
    name: ${{ matrix.parts }} ${{ matrix.modules }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - parts: format verify lint demo
          # The job "reports" fails if a module with slow tests is missing here.
          - { parts: build long, modules: "core,core/simulator,core/topics,core/swim,partitioning,resilience,resilience/serving" }
          - { parts: build long, modules: consensus }
          - { parts: build long, modules: consensus/adapters/cli }
          - { parts: build long, modules: consensus/testkit }
          - { parts: build long, modules: "replication,replication/training" }
          - { parts: build long, modules: replication/models }
          - { parts: build long, modules: examples }
          - parts: build python adapters
          - parts: build alone benchmarks
          - parts: compatibility
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # with the released commits, which the checks compare with
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          # Cassandra's server needs 17. The last version is the default.
          java-version: |
            17
            25
          cache: maven
      - name: Use the Maven of releases
        run: |
          .mvn/mvnw --batch-mode --version | sed -n 's#^Maven home: \(.*\)#\1/bin#p' >> "$GITHUB_PATH"
      - run: bash .ci/run ${{ env.SCALE == 'full' && 'all' || '' }} ${{ matrix.parts }}
        env:
          MODULES: ${{ matrix.modules }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: reports-${{ strategy.job-index }}
          path: |
            **/target/surefire-reports/*
            target/compatibility/*.log
          overwrite: true
          retention-days: 14

  site:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: MVN='.mvn/mvnw --batch-mode -q' examples/site/build

  release-parts:
    name: ${{ matrix.parts }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        parts: [netty, build regions, build applications, kubernetes, release]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - name: Use the Maven of releases
        run: |
          .mvn/mvnw --batch-mode --version | sed -n 's#^Maven home: \(.*\)#\1/bin#p' >> "$GITHUB_PATH"
      - name: Install micromamba, which fetches the servers of Kubernetes
        if: matrix.parts == 'kubernetes'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: bash .ci/run all ${{ matrix.parts }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: release-reports-${{ strategy.job-index }}
          path: "**/target/surefire-reports/*"
          if-no-files-found: ignore
          overwrite: true
          retention-days: 14

  reports:
    needs: [parts, site, release-parts]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          pattern: reports-*
          merge-multiple: true
      - run: bash .ci/reports
      - name: Fail if a part did not pass
        if: contains(needs.*.result, 'failure') || contains(needs.*.result, 'cancelled')
        run: exit 1
