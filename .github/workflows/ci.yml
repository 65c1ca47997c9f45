name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: "0 2 * * *"
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 360 # for "all"
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # with the released commits, which the checks compare with
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: |
            25
            17
      - run: bash .ci/run ${{ (github.event_name == 'schedule' || github.ref_type == 'tag') && 'all' || '' }}
