"""A detection benchmark of bugs sampled from the Kubernetes release notes."""
