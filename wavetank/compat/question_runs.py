"""The fixed timelines of each question of ``check``, before each cell became a search."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from wavetank.engine.answers import Question
from wavetank.engine.question_runs import NODE_QUESTIONS
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.node_copies import zone_of
from wavetank.model.cluster.users import DeletePod
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import rollout_action

REPLACEMENTS = {"": "wavetank.engine.question_runs:OutageMeter"}


def disturbances_of(
    question: Question, plane: ControlPlane, workloads: Sequence[Workload]
) -> Iterator[tuple[Action, ...]]:
    """Yield the actions, taken at once, of each timeline that can be worst for these backends."""
    if question in NODE_QUESTIONS:
        domains = _worst_domains(plane, workloads, question is Question.ZONE_LOSS)
        yield from ((NODE_QUESTIONS[question](each),) for each in domains)
    elif question is Question.COLD_START:
        owners = {key_of(pod): controller_of(pod) for pod in plane.objects(Pod)}
        yield tuple(DeletePod(key) for key, each in owners.items() if each and each.kind != "Node")
    else:
        for owner in (each.template_of for each in workloads if each.kind != "ReplicaSet"):
            bad_image = f"{owner.spec.template.spec.containers[0].image}-bad"
            yield (rollout_action(owner, bad_image if question is Question.BAD_RELEASE else ""),)


def _worst_domains(
    plane: ControlPlane, workloads: Sequence[Workload], is_zonal: bool
) -> Iterator[str]:
    """Yield the nodes or zones, except those whose pods an earlier one has too."""
    contents: dict[str, Counter[str]] = {}
    for workload in workloads:
        for pod in plane.pods_of(key_of(workload.template_of), kind=workload.kind):
            if node := pod.spec.node_name:
                domain = zone_of(plane.machines[node].node) if is_zonal else node
                contents.setdefault(domain, Counter())[workload.kind_and_key] += 1
    covered: list[Counter[str]] = []
    for domain, own in sorted(contents.items(), key=lambda each: -each[1].total()):
        if domain and not any(own <= other for other in covered):
            covered.append(own)
            yield domain
