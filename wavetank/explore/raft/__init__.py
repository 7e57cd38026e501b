"""A group of Raft members by tables: millions of worlds, but only thousands of different members.

``moves`` makes each step of a member once, with what it sends as data (``wire``). ``bundles`` takes
together the values of a member that nobody else can tell apart, ``backlogs`` those of a link.
``places`` makes one number of a group, ``questions`` and ``monitors`` ask the invariants, and
``tables`` is the space of all that.
"""
