"""Searching a model for counterexamples: ``wavetank hunt`` and ``wavetank explore``.

``timelines`` enumerates disturbances, ``scenarios`` fuzzes scripts on the clusters that
``generation`` builds, ``walks`` takes random steps, and ``explore`` visits every state. ``hunts``
divides a budget among them.

May import: ``core`` and ``manifests``.
"""
