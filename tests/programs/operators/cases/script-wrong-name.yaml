- patch: Website/default/hom
  with: {spec: {replicas: 5}}
