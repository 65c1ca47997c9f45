name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: "0 2 * * *"
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 360 # for "all"; a merge check has its own budget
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
      # The commit at which each part and job last passed. Later runs test the changes since then.
      - uses: actions/cache@v4
        with:
          path: ~/.cache/quorate/passes
          key: passes-${{ github.run_id }}
          restore-keys: passes-
      - run: bash .ci/run ${{ (github.event_name == 'schedule' || github.ref_type == 'tag') && 'all' || '' }}
