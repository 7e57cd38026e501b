# Copy to .github/workflows/wavetank.yml, and set the chart, the namespace and wavetank's source.
name: wavetank

on:
  pull_request:
  push:
    branches: [main]

permissions:
  actions: read
  contents: read
  security-events: write

env:
  CHART: charts/shop
  NAMESPACE: shop
  WAVETANK: ./vendor/wavetank # anything that pip can install: a checkout, a wheel or a Git URL

jobs:
  check:
    runs-on: ubuntu-latest
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.12"
      - run: pip install "$WAVETANK"
      - run: helm template shop "$CHART" -n "$NAMESPACE" > "$RUNNER_TEMP/rendered.yaml"

      # Findings in standard input are reported at the Helm template that they come from.
      - name: Write SARIF
        run: |
          wavetank check - -n "$NAMESPACE" --format sarif --no-save \
            < "$RUNNER_TEMP/rendered.yaml" > wavetank.sarif || [[ $? == [13] ]]
      - uses: github/codeql-action/upload-sarif@v4
        with:
          sarif_file: wavetank.sarif
          category: wavetank

      # This step fails the job on an error (exit code 1) or an incomplete check (3).
      - name: Check the manifests
        run: wavetank check - -n "$NAMESPACE" --save wavetank-traces < "$RUNNER_TEMP/rendered.yaml"
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: wavetank-traces
          path: wavetank-traces
