- name: Run the tests
  run: pytest "$TESTS" --tank-save "$RUNNER_TEMP/traces"
- uses: actions/upload-artifact@v4
  if: failure()
  with:
    name: wavetank-traces
    path: ${{ runner.temp }}/traces
