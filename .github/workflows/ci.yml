name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      all:
        description: Run all parts, and not only the gate
        type: boolean
  # release.yml publishes nothing before these jobs have passed.
  workflow_call:
    inputs:
      all:
        type: boolean

permissions:
  contents: read

# A new push to a pull request ends the run of the one before.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    name: The gate, or all parts at night and for a release
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The oldest supported Node.
      - uses: actions/setup-node@v7
        with:
          node-version: "26.6.0"
          cache: npm
      - uses: mamba-org/setup-micromamba@v3
      # .ci/run installs them only as root. The tests start servers of their own, so the services are stopped.
      - name: Install Prometheus, nginx, nftables and urllib3
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends prometheus nginx-light nftables python3-urllib3
          sudo systemctl disable --now prometheus nginx
      # Ubuntu gives a user no rights in namespaces of their own. Gray failures, small disks and several hosts would be
      # skipped without them, so the second line fails the job instead.
      - name: Allow user namespaces
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          unshare --map-root-user --net --pid --fork --mount-proc true
      - if: ${{ !inputs.all && github.event_name != 'schedule' }}
        run: bash .ci/run
      - if: ${{ inputs.all || github.event_name == 'schedule' }}
        run: bash .ci/run --all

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
          node-version: "26"
          cache: npm
      - run: ./scripts/test
