"""Upstream sources cited by the generic controller invariants."""

CONTROLLER_FAQ_SOURCE = (
    "Kubernetes documentation: Controllers; controller-runtime: FAQ, level-based reconciling"
)
PRECONDITIONS_SOURCE = "client-go: DeleteOptions, preconditions"
PRUNING_SOURCE = "Kubernetes documentation: CustomResourceDefinitions, field pruning"
