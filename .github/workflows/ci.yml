name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-latest # has Chromium and npm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # .ci/run reads `git log`
          filter: blob:none
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: requirements-dev.txt
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3 # for Kubernetes, helm and actionlint
      - name: Allow user namespaces, or the tests of operator isolation are skipped
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Lint, build the site, and test on the pinned, lowest and newest versions
        run: .ci/run
      - uses: actions/upload-artifact@v7
        with:
          name: documentation
          path: build/site
