"""API server model: request handling, defaulting, validation and etcd transactions."""
