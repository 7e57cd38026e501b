"""Explicit-state model checker: searches all reachable states of a small configuration.

``explore`` is the entry point, and ``space`` defines the state space interface. One implementation
runs any model directly by its rules; two others (one generic, one in ``raft``) memoize each
transition on the parts of the state that it reads. ``search`` traverses a state space, ``liveness``
looks for lassos in it, and ``bounds`` parses the bounds given on the command line. ``delays`` is
a different search, for clusters: it runs every schedule that is close to a fair one.
"""
