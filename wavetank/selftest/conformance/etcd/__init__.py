"""Conformance of the model's etcd: the same requests go to a real etcd and to the model."""
