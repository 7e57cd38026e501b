"""From manifests or the dump of a cluster to the questions of feasibility, and what they assume."""
