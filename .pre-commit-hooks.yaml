- id: wavetank-check
  name: wavetank check
  description: Simulate rollouts, drains and failures on Kubernetes manifests.
  entry: wavetank check --no-save
  language: python
  # Manifests refer to each other, so the check needs all of them and not only the changed files.
  # Set `args` to their directory.
  pass_filenames: false
  args: [k8s]
  # pre-commit does not count deleted files as changed, and a deletion can break what remains.
  always_run: true
  require_serial: true
