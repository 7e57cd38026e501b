"""Says what a check covered: the workloads that it read, and the input that it did not."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.checks.result import CheckResult
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests.inventory.assumed_storage import describe_assumed_storage
from wavetank.manifests.inventory.custom_pods import find_pod_field
from wavetank.manifests.inventory.unmodelled import Unmodelled, describe_unmodelled, find_unmodelled
from wavetank.manifests.unread import UnreadInput, UnreadReason
from wavetank.model.grouping import group_by


def format_unread_counts(unread: Iterable[UnreadInput]) -> str:
    """Return numbers such as ``2 releases and 1 file``, or ""."""
    distinct = {each.identity: each for each in unread}
    nouns = Counter(each.noun for each in distinct.values())
    return " and ".join(format_count(count, noun) for noun, count in nouns.most_common())


def pass_verdict_caveats(checked: CheckResult) -> list[str]:
    """Return the clauses that end a passing verdict, if the change was not checked in full."""
    if (change := checked.change) is None:
        return []
    others = (
        (change.without_effect, "template"),
        (change.unmodelled, "custom resource"),
        (change.uncompared, "formerly unread part"),
    )
    counts = [format_unread_counts(change.excluded)]
    counts += (format_count(len({*names}), noun) for names, noun in others if names)
    parts = " and ".join(filter(None, counts))
    caveats = list(change.caveats)
    if parts:
        caveats.append(f"but the change to {parts} was not checked")
    return caveats


def describe_acceptances(checked: CheckResult) -> Iterator[tuple[str, str]]:
    """Yield a label and a statement for each reason to accept findings, and each unused entry."""
    for reason, group in group_by(checked.accepted, lambda each: each.accepted_because).items():
        names = (f"{e.type.id} for {e.about}" if e.about else e.type.id for e in group)
        listed = abbreviate_names(names)
        yield "accepted", f"{listed} ({reason})" if reason else listed
    yield from (("accepted, but not found", each) for each in checked.unused_acceptances)


def describe_unmodelled_input(checked: CheckResult) -> Iterator[tuple[str, str]]:
    """Unless the check has failed, yield its ignored fields, unread hooks and assumed storage.

    Each is a label and a text.
    """
    if checked.problems:
        return
    yield from describe_unmodelled(_unmodelled(checked), "succeed at once, or after hook_takes")
    yield from (("simulated storage", note) for note in describe_assumed_storage(checked.config))


def _unmodelled(checked: CheckResult) -> list[Unmodelled]:
    return sorted(find_unmodelled(checked.manifests.objects, checked.manifests.objects))


def format_scope(checked: CheckResult) -> str:
    """Return the part of the summary that counts what was checked, skipped and excluded."""
    if checked.change and checked.change.why_empty:
        return checked.change.why_empty
    manifests, environments = checked.manifests, len(checked.environments)
    within = f" in {environments:,} environments" if environments > 1 else ""
    parts = [f"checked {format_count(checked.workloads, 'workload')}{within}"]
    excluded = [each for each in manifests.unread if each.obstacle is UnreadReason.EXCLUDED]
    for verb, unread in (("skipped", checked.skipped), ("left out", excluded)):
        parts += [f"{verb} {format_unread_counts(unread)}"] if unread else []
    if with_pods := _custom_resources_with_pods(checked):
        parts.append(f"not the pods of {format_count(len(with_pods), 'custom resource')}")
    return ", ".join(parts)


def _custom_resources_with_pods(checked: CheckResult) -> list[str]:
    written = (each for each in checked.manifests.resources if not each.get("metadata.uid"))
    if change := checked.change:
        written = (each for each in written if each.title in change.unmodelled)
    return [each.title for each in written if find_pod_field(checked.manifests, each)]


def encode_scope(checked: CheckResult) -> dict[str, Any]:
    """Return what was checked as JSON data, with each part of the input that was not read."""
    return {
        **({"change": checked.change.as_json()} if checked.change else {}),
        "workloads": checked.workloads,
        "operation_timelines": checked.timelines and checked.timelines.as_json(),
        "environments": list(checked.environments),
        "pods_not_simulated": _custom_resources_with_pods(checked),
        "unmodelled": [
            {"type": each.topic.name.lower(), "name": each.name, "object": each.owner}
            for each in _unmodelled(checked)
        ],
        "unread": [
            {
                "name": each.title,
                "status": each.obstacle.value,
                "reason": each.reason,
                "fix": each.fix,
                "file": each.place.file,
                "line": each.place.line,
            }
            for each in checked.manifests.unread
        ],
    }
