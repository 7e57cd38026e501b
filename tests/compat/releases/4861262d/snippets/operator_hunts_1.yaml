version: 1
operations:
- create: Website/home          # from the manifests, or a whole object
- patch: Website/default/home   # the namespace is optional
  with: {spec: {replicas: 5}}   # a merge patch
- delete: Website/home
