# The checks that require neither root nor the releases in the repository's history.
# docs/contributing/testing.md describes the others.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - name: Install the linters and libseccomp
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends flake8 mypy shellcheck libseccomp-dev pkg-config
      - name: Fetch the commit whose files make lint exempts
        run: git fetch --depth=1 origin "$(sed -n 's/^LINT_BASE = //p' Makefile)"
      - name: Check formatting and run the analyzers
        run: DEWAR_TEST_STRICT=1 make fmt vet staticcheck lint
      - name: Run the quick tests
        run: make test
