"""Proofs of the core invariants with z3, for systems of any size. See ``docs/proofs.md``.

Each file here is one proof. ``language/`` is what they are written in, and ``refinement/`` checks
that the executable model takes only their steps. This module imports neither, nor z3.
"""

BUILT_IN_PROOFS = (
    "quorums",
    "raft",
    "membership",
    "replicas",
    "rolling_update",
    "evictions",
    "compare_and_swap",
)
"""The names of the proofs, which are also those of their modules."""

REFINED_COMPONENTS = {
    "raft": "raft",
    "replicas": "kube",
    "rolling_update": "kube",
    "evictions": "kube",
    "compare_and_swap": "kube",
}
"""The proofs that are tied to the model, each with the component that refines it."""

PROVED_INVARIANTS = {
    "election_safety": "raft",
    "one_leader_a_term": "raft",
    "one_vote_a_term": "raft",
    "log_matching": "raft",
    "leader_completeness": "raft",
    "state_machine_safety": "raft",
    "replicas_converge": "replicas",
    "a_rollout_stays_within_its_surge": "rolling_update",
    "scale_down_never_counts_on_unavailable_pods": "rolling_update",
    "evictions_are_not_forgotten": "evictions",
}
"""The invariants whose abstract counterpart is proved, under the assumptions of the named proof."""
