# .wavetank.yaml
version: 2
skip-remote: true
exclude: [docs, "legacy/**/*.json", "HelmRelease monitoring/*"]
variables: {DOMAIN: example.com}
# values: {charts/web: [ci/web.yaml]}
# sources: {"https://example.com/base.git": third-party/base}
