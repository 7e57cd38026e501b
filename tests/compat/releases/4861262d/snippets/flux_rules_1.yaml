valuesFrom:
  - {kind: ConfigMap, name: settings, valuesKey: count, targetPath: replicas}
  - {kind: ConfigMap, name: sizes}
