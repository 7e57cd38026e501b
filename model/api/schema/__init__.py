"""The published Kubernetes OpenAPI schema: fields, types, list keys and patch strategies."""
