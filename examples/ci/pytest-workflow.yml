# Copy to .github/workflows/wavetank-tests.yml, and set the tests' directory and wavetank's source.
name: wavetank tests

on: pull_request

permissions:
  contents: read

env:
  TESTS: tests/availability # the test files, and the folder traces/ if you keep one
  WAVETANK: ./vendor/wavetank # anything that pip can install: a checkout, a wheel or a Git URL

jobs:
  test:
    runs-on: ubuntu-latest # has helm and kustomize
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: pip install "$WAVETANK"

      # Fails on a counterexample, and on a test with a check that never took effect.
      - name: Run the tests
        run: pytest "$TESTS" --tank-save "$RUNNER_TEMP/traces"

      # The counterexamples, and fixes.patch if a fix was found.
      # They contain your manifests, with ConfigMaps and literal env values. A password can remain
      # if it is short, or if no readable Secret of the input holds it.
      # See docs/reference/secrets.md.
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: wavetank-traces
          path: ${{ runner.temp }}/traces
