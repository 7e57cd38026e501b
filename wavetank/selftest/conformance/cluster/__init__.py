"""Conformance of the controllers and the scheduler, with scenarios recorded on a control plane."""
