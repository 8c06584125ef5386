# Runs the parts of make ci as root, and the quick tests with the newest Go.
# This workflow has never run on GitHub. After a change, check it with actionlint.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        target: [ci-lint, ci-quick, ci-units, ci-suites, ci-host, ci-cluster, ci-simulation]
        go: ["1.26"]
        include:
          - {target: test, go: stable}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:13
      # Tests require a PID 1 that reaps, the host's cgroups, new loop devices, and /tmp on ext4.
      options: --privileged --init --cgroupns=host --volume /dev:/dev --volume /tmp
    steps:
      - name: Install Git
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: .ci/run ${{ matrix.target }}
