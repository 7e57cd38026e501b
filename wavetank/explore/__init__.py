"""Exhaustive search: every world that a small configuration can come to.

``explore`` is the door. ``space`` says what is searched: ``plain`` takes any world as it is,
``by_parts`` and ``raft`` make each step once for the parts that it looks at. ``search`` goes
through a space, ``liveness`` looks for lassos on the way, ``bounds`` reads a question from words.
"""
