"""Validates state traces of etcd's Raft library against the model (its ``state_trace.go``)."""

MAX_STATES = 2000
"""Default number of simultaneously possible node states at which validation gives up."""
