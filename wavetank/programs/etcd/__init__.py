"""Launcher and gRPC client for a real etcd, shared by live tests and conformance suites."""
