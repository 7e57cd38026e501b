"""Independent definitions of Kubernetes rules, against which the invariants check the model.

They are written from the documentation. They read fields, and never call a function that a
controller, the scheduler or the kubelet decides with, because a bug in it would then go unnoticed.
This package declares no invariant and imports none of its sibling folders.
"""
