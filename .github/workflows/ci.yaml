name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # These stages run as an ordinary user, with nothing but Node and npm.
  node:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [checks, unit]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: .ci/run ${{ matrix.stage }}

  debian:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [integration, systems, cluster]
    runs-on: ubuntu-latest
    timeout-minutes: 45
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
      - run: .ci/run ${{ matrix.stage }}
