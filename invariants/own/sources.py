"""Upstream sources cited by the generic controller invariants."""

FAQ = "Kubernetes documentation: Controllers; controller-runtime: FAQ, level-based reconciling"
PRECONDITIONS = "client-go: DeleteOptions, preconditions"
PRUNING = "Kubernetes documentation: CustomResourceDefinitions, field pruning"
