# Copy to .github/workflows/wavetank.yml, and set the manifests' directory and wavetank's source.
name: wavetank

on: pull_request

permissions:
  contents: read

env:
  MANIFESTS: .
  WAVETANK: ./vendor/wavetank # anything that pip can install: a checkout, a wheel or a Git URL

jobs:
  check:
    runs-on: ubuntu-latest # has helm and kustomize
    permissions: # the first and the last are only for SARIF
      actions: read
      contents: read
      security-events: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # --base needs the merge base
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: pip install "$WAVETANK"

      # Fails on a new error (exit code 1), a newly invalid manifest (2) or an unchecked change (3).
      # With --strict, it also fails on a new warning, such as a Service that survives less.
      # The summary lists changed remote charts as not checked. To check them too, replace
      # --skip-remote with --download.
      - name: Check the change
        run: >
          wavetank check "$MANIFESTS" --quick --exclude vendor --base "origin/$GITHUB_BASE_REF"
          --strict --skip-remote --summary "$GITHUB_STEP_SUMMARY" --save "$RUNNER_TEMP/traces"
          --format sarif > wavetank.sarif

      # Optional: annotates the changed lines, if the repository has code scanning.
      # The findings quote your manifests, as the summary does; see the next step.
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() }}
        continue-on-error: true
        with:
          sarif_file: wavetank.sarif
          category: wavetank

      # Traces contain your manifests, with ConfigMaps and literal env values. A password can remain
      # if it is short, or if no readable Secret of the input holds it.
      # See docs/reference/secrets.md.
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: wavetank-traces
          path: ${{ runner.temp }}/traces
