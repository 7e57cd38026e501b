"""Invariants of a Raft group, one module per subject.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014), figure
3; Ongaro's dissertation (2014); etcd-io/raft ``tla/etcdraft.tla``.

Quorums are computed from their definition (``quorums.py``), not with the model's functions,
which may contain the bug. ``always`` and ``transition`` invariants compare only members that
changed. Properties that span a whole run are checked by ``history`` monitors.
"""
