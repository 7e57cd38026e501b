# .wavetank.yaml
namespace: prod
fail-on: warning
accept:
  - zone-loss-outage
  - id: service-selects-no-pods
    object: Service prod/vault-*
    reason: labelled at run time
