"""Runs the data-driven test scripts of etcd's Raft library on the model."""
