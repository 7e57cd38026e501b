# .wavetank.yaml
version: 4
kube-version: "1.37"
skip-remote: true
exclude: [docs, "HelmRelease monitoring/*"]
variables: {DOMAIN: example.com}
# values: {charts/web: [ci/web.yaml]}
# sources: {"https://example.com/base.git": third-party/base}
accept:
  - zone-loss-outage
  - id: service-target-port-missing
    object: Service prod/web
    trigger: port 9090/TCP
    reason: an injected sidecar serves it
