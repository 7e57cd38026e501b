# steps.yml
- uses: actions/checkout@v4
  with: {fetch-depth: 0}
- run: wavetank check . --base "origin/$GITHUB_BASE_REF" --skip-remote --summary "$GITHUB_STEP_SUMMARY"
