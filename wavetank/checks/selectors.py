"""Checks for selectors that are too broad and match the pods of other workloads."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.checks.causes import Cause, Weight
from wavetank.checks.experiment import Experiment
from wavetank.checks.ports import asked_at, lists
from wavetank.invariants.feasibility.problem import format_object_name
from wavetank.invariants.operations.object_intent import a_selector_finds_its_own_pods
from wavetank.inventory.workloads import Workload, about, behind, workloads
from wavetank.manifests import Manifests
from wavetank.model.api.selectors import LabelSelector


def selector_causes(manifests: Manifests) -> Iterator[Cause]:
    """Yield findings for workloads and Services that select unrelated pods."""
    yield from _two_owners(manifests)
    yield from _strangers(manifests)


def _two_owners(manifests: Manifests) -> Iterator[Cause]:
    """Report workloads that select another's pods. Jobs are skipped: their selector is
    generated.
    """
    by_selector: dict[tuple[str, LabelSelector], Workload] = {}
    for workload in workloads(manifests):
        if workload.selector is not None and workload.kind != "Job":
            by_selector.setdefault((workload.namespace, workload.selector), workload)
    for owner in by_selector.values():
        others = [each for each in behind(manifests, owner.template_of) if each != owner]
        if others:
            yield Cause(
                "a workload selects the pods of another",
                (
                    f"{owner.title} selects the pods of {others[0].title} too: autoscalers, "
                    "budgets and whoever else goes by its selector take them for its own",
                ),
                "give each workload a label of its own, in its selector and its template",
                Weight.WARNING,
                about=about(owner.template_of),
                experiment=Experiment(
                    a_selector_finds_its_own_pods, (owner.template_of, others[0].template_of)
                ),
            )


def _strangers(manifests: Manifests) -> Iterator[Cause]:
    """Report Services that select both pods with the target port and pods without it.

    A named port is exempt, since it routes only to pods that define the name.
    """
    for service in manifests.of_kind("Service"):
        meta, reached = service.metadata, behind(manifests, service)
        for port in service.spec.ports if len(reached) > 1 else ():
            target = port.target_port or port.port
            with_port = [each for each in reached if lists(each, target)]
            without_port = [each for each in reached if not lists(each, target)]
            if with_port and without_port and isinstance(target, int):
                yield Cause(
                    "a service sends requests to pods that do not listen",
                    (
                        f"{format_object_name('Service', meta.namespace, meta.name)} "
                        "selects the pods of "
                        f"{with_port[0].title}, and those of {without_port[0].title} too, "
                        f"which have no port {target}: part of its requests fails while they run",
                    ),
                    "add a label to the selector that only the pods with the port have",
                    Weight.WARNING,
                    about=about(service),
                    experiment=asked_at(service, port, with_port[0], without_port[0]),
                )
                break
