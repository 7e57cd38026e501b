"""General algorithms that know nothing of Kubernetes."""
