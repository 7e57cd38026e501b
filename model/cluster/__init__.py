"""The clients of the API server: controller processes with lagging informers, kubelets, users."""
