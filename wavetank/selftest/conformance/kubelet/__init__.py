"""Conformance of the model's kubelet, with scenarios recorded on a real one with fake
containers.
"""
