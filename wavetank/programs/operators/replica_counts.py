"""Counts of replicas that an operator replaces, although it uses the field's other values as given.

A fresh start does not show this, because it replaces the count too: ``replicas or 1`` turns 0 into
1 in any run. The replacement may also be a deliberate limit.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.served.final_state import object_name
from wavetank.manifests.field_values import walk_fields
from wavetank.model.api.object_codec import encode_object
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.edit_effects import edited_resource
from wavetank.programs.operators.oracle import FinalStateOracle
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.spec_edits import format_path
from wavetank.programs.operators.unapplied_edits import UnappliedEdit
from wavetank.programs.operators.user_operations import Operations, UserOperation


def _field_value(edit: UserOperation, cluster: OperatorCluster) -> Any:
    resource = edited_resource(edit, cluster)
    fields = walk_fields(encode_object(resource), {}) if resource else ()
    return next(
        (value for path, value, _ in fields if format_path(path) == edit.target_field), None
    )


def _replicas(cluster: OperatorCluster) -> dict[str, int]:
    workloads = (each for each in cluster.children if each.kind in ("Deployment", "StatefulSet"))
    return {object_name(each): each.spec.replicas for each in workloads}


def replaced_counts(
    oracle: FinalStateOracle, scenarios: Iterable[Operations]
) -> Iterator[tuple[Operations, UnappliedEdit]]:
    """Yield the scenarios whose only edit asks for a count that is replaced. Nothing is run."""
    by_field: dict[tuple[str, str], dict[int, tuple[Operations, dict[str, int]]]] = {}
    for operations in scenarios:
        edit, base = operations[-1], operations[:-1]
        is_single = edit.target_field and all(each.method != "PATCH" for each in base)
        for each in (base, operations) if is_single and oracle.has_run(base) else ():
            cluster = (
                oracle.fault_free(OperatorPlan(0, each)).cluster if oracle.has_run(each) else None
            )
            if cluster is None or cluster.why_uncompared or cluster.is_wrong:
                continue
            if type(value := _field_value(edit, cluster)) is int:
                runs = by_field.setdefault((edit.path, edit.target_field), {})
                runs.setdefault(value, (each, _replicas(cluster)))
    for runs in by_field.values():
        for value, (operations, counts) in runs.items():
            for name, count in counts.items() if operations[-1].target_field else ():
                if count != value and sum(e.get(name) == n for n, (_, e) in runs.items()) > 1:
                    description = f"{name} has spec.replicas {count}, but follows other values"
                    yield operations, UnappliedEdit("replicas", description)
