topologySpreadConstraints:
- topologyKey: kubernetes.io/hostname # for a zone failure, topology.kubernetes.io/zone
  maxSkew: 1
  whenUnsatisfiable: DoNotSchedule
  labelSelector: {matchLabels: {app: web}}
  matchLabelKeys: [pod-template-hash]
