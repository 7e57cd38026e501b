"""Invariants of the kubelet. The kubelet conformance suite checks every file in this folder."""
