# .wavetank.yaml
version: 3
accept:
  - zone-loss-outage
  - id: service-selects-no-pods
    object: Service default/vault-*
    reason: labelled at run time
  - id: service-target-port-missing
    object: Service prod/web
    trigger: port 9090/TCP
    reason: an injected sidecar serves it
