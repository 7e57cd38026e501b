"""Benchmark bugs, each of which reverts the fix of one kubernetes/kubernetes pull request."""
