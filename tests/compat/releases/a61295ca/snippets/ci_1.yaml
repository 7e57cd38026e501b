- uses: actions/checkout@v4
  with:
    fetch-depth: 0 # --base needs the merge base
- name: Check the change
  run: >
    wavetank check "$MANIFESTS" --quick --exclude vendor --base "origin/$GITHUB_BASE_REF"
    --strict --skip-remote --summary "$GITHUB_STEP_SUMMARY" --save "$RUNNER_TEMP/traces"
    --format sarif > wavetank.sarif
