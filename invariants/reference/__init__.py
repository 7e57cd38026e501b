"""Reference checks: each compares a component with upstream's algorithm, and may read its memory.

They find a deviation at its first step, but also reject harmless changes. The folders mirror those
of ``kube/``, with one more for each other model. Guarantees import nothing from here.

A controller's decision is judged by its own cache, which may be stale.
"""
