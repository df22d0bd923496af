name: Long trials

on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  trial:
    name: ${{ matrix.script }}
    strategy:
      fail-fast: false
      matrix:
        script:
          - test -- --isolate
          - trials -- crash
          - trials -- simulate
          - trials -- fuzz
          - trials -- kills
          - trials -- long
          - trials -- line
          - trials -- company
          - trials -- keycloak
          - trials -- active-directory
          - trials -- cluster
          - trials -- growth
          - trials -- upgrade
          - trials -- rolling
          - trials -- containers
          - trials -- guest
          - bench -- history
          - bench -- client
          - bench -- client-cost
          - bench -- every-feature
          - bench -- flows
          - bench -- remotes
          - bench -- database-storage
          - bench -- cluster
          - bench -- cluster-costs
          - bench -- more-homes
          - bench -- threads
          - bench -- hostile
          - bench -- soak
          - bench -- house-day
          - bench -- solar-bridge
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: node:20-bookworm
      # The cluster's tests create network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests run earlier commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*'
      - run: node tools/ensure.mjs --tests
      - run: npm run build
      - run: npm run ${{ matrix.script }}
