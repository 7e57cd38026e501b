"""Raft as implemented by etcd: a single node as pure functions, and a group of members.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014);
Ongaro's dissertation (2014); etcd-io/raft (``raft.go``, ``doc.go``, ``design.md``).

The node is complete, and reproduces etcd's test scripts line for line, which ties its
counterexamples to etcd. The group sees a node only through its ``Ready``, as an application does.
The application is a parameter, so a snapshot carries the store.

Names follow the paper, and ``tests/model/raft/paper/`` tests each rule by section.
"""
