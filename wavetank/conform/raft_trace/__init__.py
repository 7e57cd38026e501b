"""State traces of etcd's Raft library, held against the model (etcd-io/raft ``state_trace.go``)."""

MAX_STATES = 2000
"""Default number of simultaneously possible node states at which validation gives up."""
