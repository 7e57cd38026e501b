"""Conformance of the model's scheduler, with decisions recorded on a real kube-scheduler."""
