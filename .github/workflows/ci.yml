name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  # release.yml publishes nothing before these jobs have passed.
  workflow_call:

permissions:
  contents: read

# A new push to a pull request ends the run of the one before.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    name: Everything, on Node ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported Node, and that of the image. Each run also tries the newest release of every major.
        node: ["20.19.0", "24"]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          check-latest: true
          cache: npm
      # .ci/run installs them only as root. The tests start servers of their own, so the services are stopped.
      - name: Install Prometheus and nginx
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends prometheus nginx-light
          sudo systemctl disable --now prometheus nginx
      - run: bash .ci/run

  macos:
    name: The quick tests, on macOS
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "24"
          cache: npm
      - run: ./scripts/test
