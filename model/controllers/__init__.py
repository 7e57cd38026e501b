"""Kubernetes controllers, each modelled as a pure reconcile over its informer caches."""
