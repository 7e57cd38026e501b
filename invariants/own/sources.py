"""Where the stock checks come from."""

FAQ = "Kubernetes documentation: Controllers; controller-runtime: FAQ, level-based reconciling"
PRECONDITIONS = "client-go: DeleteOptions, preconditions"
PRUNING = "Kubernetes documentation: CustomResourceDefinitions, field pruning"
