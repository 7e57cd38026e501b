"""The known differences between the model and Kubernetes. CONTRIBUTING.md says which get code.

- ``detected.py``, ``listed.py``: one entry for each, from which ``make docs`` writes the tables.
- ``entry.py``: what an entry has.
- ``history.py``: the finished run that detectors read.
- The other modules: the detectors.

``check`` cannot import this package, so its notes are in ``manifests/inventory/differences.py``.
"""
