"""Admission control, with one module per kube-apiserver admission plugin."""
