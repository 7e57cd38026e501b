"""Runs the real kube-controller-manager and kube-scheduler in place of the model's components."""
