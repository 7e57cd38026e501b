"""What several invariants read of a control plane: one view for all that read the same.

So it is taken out once a step, and what the step has changed is worked out once.
"""

from __future__ import annotations

from operator import attrgetter

stored = attrgetter("store")
"""What etcd has applied."""

stored_keys = attrgetter("store.keys")
"""The objects by their keys in the store."""

processes = attrgetter("processes")
"""The processes by their names."""

machines = attrgetter("machines")
"""What really runs, by node."""
