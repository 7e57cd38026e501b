# .pre-commit-config.yaml
repos:
  - repo: https://example.com/wavetank.git
    rev: main
    hooks:
      - id: wavetank-check
        args: [k8s/, --quick, --strict]
