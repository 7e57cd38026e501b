- create: Site/home
- patch: Site/home
  with: {spec: {size: 2}}
