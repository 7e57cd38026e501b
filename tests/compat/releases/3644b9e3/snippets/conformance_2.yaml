lost-update:
  - [POST configmaps, {metadata: {name: x}}]
  - HOLD NAMESPACE/x       # the next request pauses before it writes this key
  - [EDIT configmaps/x, {data: {k: a}}]
  - [PUT configmaps/x, {metadata: {name: x}, data: {k: !each [b, c]}}]
  - RELEASE
