"""Invariants of etcd: servers, responses, watches and leases."""
