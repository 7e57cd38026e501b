"""Raft as implemented by etcd: a single node as pure functions, and a group of members.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014);
Ongaro's dissertation (2014); etcd-io/raft (``raft.go``, ``doc.go``, ``design.md``).
"""
