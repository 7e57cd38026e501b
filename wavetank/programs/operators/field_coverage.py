"""The fields of the samples of which a hunt has checked no edit, and why."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from attrs import frozen

from wavetank.invariants.served.final_state import object_name
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.grouping import group_pairs
from wavetank.programs.operators.finding_ids import target_of
from wavetank.programs.operators.lifecycle import UPGRADE_OPERATION
from wavetank.programs.operators.oracle import FinalStateOracle
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.request_text import format_names
from wavetank.programs.operators.spec_edits import MAX_EDITS, SpecFields
from wavetank.programs.operators.user_operations import (
    GeneratedUser,
    Operations,
    UserOperation,
    UserOperationSource,
    collection_path_of,
)

NOT_REACHED = "the hunt ended first"
NO_EFFECT = "the edit changes nothing that is compared, even in a fresh start"
NO_VALUE = "no other value was found that the schema accepts"
NOT_IN_SCRIPT = "the script does not edit it"
OVER_LIMIT = f"beyond the limit of {MAX_EDITS} edits, or without a value that the schema accepts"


@frozen
class UntestedField:
    """A ``field`` of a ``resource`` of which no edit was checked, and the ``reason``."""

    resource: str
    field: str
    reason: str


def untested_fields(
    config: KubeConfig,
    user: UserOperationSource,
    oracle: FinalStateOracle,
    scenarios: Sequence[Operations],
    untested: Mapping[UserOperation, str],
) -> Iterator[UntestedField]:
    """Yield the fields of the samples that the ``scenarios`` have not tested. Nothing is run."""
    is_generated = isinstance(user, GeneratedUser)
    for resource in (each for each in config.objects if isinstance(each, CustomResource)):
        path = f"{collection_path_of(resource, config)}/{resource.metadata.name}"
        sample = object_name(resource)
        edits: dict[UserOperation, str] = {}
        for operations in scenarios:
            last = operations[-1]
            is_first_edit = sum(each.method == "PATCH" for each in operations) == 1
            if last.method != "PATCH" or last.path != path or UPGRADE_OPERATION in operations:
                continue
            why = _why_untested(operations, oracle, untested.get(last, ""))
            if is_first_edit or not is_generated:
                edits[last] = why if edits.get(last, NOT_REACHED) == NOT_REACHED else edits[last]
            elif not why and edits.get(last) == NO_EFFECT:
                edits[last] = ""  # another edit has given it an effect
        if is_generated and not any(e.object_path == path for e in scenarios[0]):
            continue  # the report lists the whole sample as skipped
        reasons: dict[str, list[str]] = {}
        for edit, why in edits.items():
            for name in (edit.target_field,) if is_generated else edit.edited_fields:
                reasons.setdefault(name, []).append(why)
        unedited = NO_VALUE if len(edits) < MAX_EDITS else OVER_LIMIT
        for name, obstacle in SpecFields(resource, config.objects).obstacles().items():
            # A script replaces a list whole.
            found = reasons.get(name if is_generated else re.sub(r"\[.*", "", name))
            if not found:
                why = obstacle or (unedited if is_generated else NOT_IN_SCRIPT)
                yield UntestedField(sample, name, why)
            elif all(found):
                yield UntestedField(sample, name, found[0])


def _why_untested(operations: Operations, oracle: FinalStateOracle, objection: str) -> str:
    """Return why the last edit of a scenario has tested nothing, or ""."""
    if not oracle.has_run(operations):
        return objection or NOT_REACHED
    plan = OperatorPlan(0, operations)
    outcome = oracle.fault_free(plan)
    if outcome.cluster.ignored_fields and not objection:
        return ""
    if why := outcome.cluster.why_uncompared or objection:
        return objection or why
    if not outcome.cluster.is_compared:
        return "the run could not be compared with a fresh start"
    return "" if oracle.has_visible_effect(plan) else NO_EFFECT


def assumed_fields(
    oracle: FinalStateOracle, scenarios: Sequence[Operations]
) -> tuple[UntestedField, ...]:
    """Return the fields whose edits pass only under an assumption, which is the ``reason``."""
    fields = (
        UntestedField(target_of(operations[-1], oracle.config), name, assumption)
        for operations in scenarios
        for assumption in oracle.assumptions(operations)
        for name in operations[-1].edited_fields
    )
    return tuple(dict.fromkeys(fields))


def untested_field_lines(
    fields: Sequence[UntestedField], limit: int, title: str = "fields without a checked edit"
) -> Iterator[str]:
    """Yield a line for each resource and reason, with at most ``limit`` fields."""
    ordered = sorted(fields, key=lambda each: each.field.count("."))
    groups = group_pairs(((each.resource, each.reason), each.field) for each in ordered)
    if groups:
        yield f"{title}:"
    for (resource, reason), names in groups.items():
        yield f"  {format_names(names, limit)} of {resource}: {reason}"
