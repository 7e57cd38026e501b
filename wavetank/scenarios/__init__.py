"""Scenario search for the ``kube`` model: a fuzzer whose inputs are a cluster and a script."""
