"""All that manifests want to run, beside what a dump says runs already, as a problem.

Rules of this file: a workload's pods that are in the dump count for it, the missing ones are to be
placed. Those of a DaemonSet can be on their node alone, and are there before the others.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

from attrs import evolve

from wavetank.invariants.feasibility import PodGroup, Step, Storage, problem_of
from wavetank.invariants.feasibility.changes import after
from wavetank.invariants.feasibility.check import Placing
from wavetank.invariants.feasibility.grouping import is_tied, with_claims
from wavetank.invariants.feasibility.problem import (
    HOSTNAME,
    Label,
    affinity_of,
    anchors,
    node_terms_of,
    selector_allows,
    spreads_of,
    taint_against,
)
from wavetank.invariants.feasibility.words import some
from wavetank.inventory.admission import Admission
from wavetank.inventory.workloads import PLACED, Workload, daemons, workloads
from wavetank.manifests import Manifests
from wavetank.model.api.meta import Condition, controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import READY, Pod, PodStatus, is_active
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.wire import freeze, thaw
from wavetank.model.cluster.taken_over import is_silent
from wavetank.model.controllers.daemon_set.nodes import STOOD
from wavetank.model.frozen_map import FrozenMap

REVISIONS = {
    "Deployment": "pod-template-hash",
    "StatefulSet": "controller-revision-hash",
    "DaemonSet": "controller-revision-hash",
}
"""The label by which each kind tells the pods of one template from those of the next."""


class Wanted:
    """The ``problem`` of the manifests on some nodes.

    ``pods``: those of the manifests; ``strays``: names of nodes that some are on and that are not
    there, whose pods are taken to wait. ``refused``: why pods of DaemonSets have no room.
    ``lacking``: workloads with the pods that they are yet to make.
    """

    def __init__(self, manifests: Manifests, nodes: Sequence[Node]) -> None:
        self.manifests, self.nodes = manifests, list(map(_with_hostname, nodes))
        self.admission, self.storage = Admission(manifests), Storage(manifests.objects)
        self.workloads, self.daemons = workloads(_unowned(manifests)), daemons(manifests)
        self._named = {(w.kind, w.namespace, w.name): w for w in (*self.workloads, *self.daemons)}
        self.strays: list[str] = []
        self.pods = list(self._pods())
        alike: dict[tuple[str, FrozenMap[str, str]], list[Pod]] = defaultdict(list)
        for pod in filter(is_active, self.pods):
            alike[pod.metadata.namespace, pod.metadata.labels].append(pod)
        self._with: dict[tuple[str, Label | None], list[list[Pod]]] = defaultdict(list)
        for (space, labels), pods in alike.items():
            for label in (None, *labels.items()):
                self._with[space, label].append(pods)
        self._owners: dict[int, Workload] = {}
        self.lacking = [(each, group) for each in self.workloads for group in self._missing(each)]
        self.problem = problem_of(
            self.nodes,
            self.pods,
            [group for _, group in self.lacking],
            whole=True,
            storage=self.storage,
            admit=self.admission.admit,
        )
        self.refused: list[str] = []
        self.daemon_steps = [step for each in self.daemons for step in self._daemon_steps(each)]
        if self.daemon_steps:
            self._place_daemons()

    def _pods(self) -> Iterator[Pod]:
        names = {"", *(node.metadata.name for node in self.nodes)}
        silent = {node.metadata.name for node in self.nodes if is_silent(node)}
        for pod in self.manifests.of_kind("Pod"):
            owner, meta = controller_of(pod) if is_deleting(pod) else None, pod.metadata
            if owner is not None and owner.kind == "StatefulSet":
                # Its successor has its name, so the two are never there at once.
                if pod.spec.node_name in silent:  # nobody confirms its end
                    down = PodStatus("Running", (Condition(READY, "False"),))
                    yield Pod(evolve(meta, deletion_timestamp=None), pod.spec, down)
                elif (owner.kind, meta.namespace, owner.name) not in self._named:
                    yield Pod(evolve(meta, deletion_timestamp=None), evolve(pod.spec, node_name=""))
            elif pod.spec.node_name in names:
                yield pod
            elif is_active(pod):
                self.strays.append(pod.spec.node_name)
                if not is_tied(pod):
                    yield evolve(pod, spec=evolve(pod.spec, node_name=""))

    def selected(self, namespace: str, selector: LabelSelector | None) -> list[Pod]:
        """The pods of the manifests that it selects, but those that have ended or stop."""
        alike = (pods for label in anchors(selector) for pods in self._with[namespace, label])
        return [pod for pods in alike if matches(selector, pods[0].metadata.labels) for pod in pods]

    def pods_of(self, workload: Workload) -> list[Pod]:
        """Those that it selects and that nobody else controls."""

        def is_own(pod: Pod) -> bool:
            owner = controller_of(pod)
            if owner is None:
                return True
            space = workload.namespace
            known = self._named.get((owner.kind, space, owner.name))
            if known is None and owner.kind == "ReplicaSet" and workload.kind == "Deployment":
                name = owner.name.rpartition("-")[0]
                known = self._named.get(("Deployment", space, name), workload)
            return known is workload

        return list(filter(is_own, self.selected(workload.namespace, workload.selector)))

    def workload_of(self, pod: Pod) -> Workload | None:
        """Whose it is, if that is among the manifests; None for a DaemonSet too."""
        return self._owners.get(id(pod))

    def template(self, workload: Workload, count: int, revision: str) -> PodGroup:
        """So many new pods of the workload, as they come to a scheduler."""
        group = self.admission.admit(self._written(workload, count, revision), True)
        return with_claims(group, self.storage)

    def _written(self, workload: Workload, count: int, revision: str, pod: str = "") -> PodGroup:
        """As its controller makes them; in a StatefulSet with the claims of that ``pod``."""
        spec, labels = workload.template_of.spec.template.spec, workload.labels
        is_daemon = workload.kind == "DaemonSet"
        if revision and workload.kind in REVISIONS:
            labels = labels.set(REVISIONS[workload.kind], revision)
        if is_daemon:
            spec = evolve(spec, tolerations=(*spec.tolerations, *STOOD))
        if templates := _claim_templates(workload):
            volumes = [v for v in spec.rest.get("volumes") or () if v.get("name") not in templates]
            for name, template in templates.items():
                source: dict[str, Any] = {"ephemeral": {"volumeClaimTemplate": thaw(template)}}
                if f"{workload.namespace}/{name}-{pod}" in self.storage.claims:
                    source = {"persistentVolumeClaim": {"claimName": f"{name}-{pod}"}}
                volumes.append(freeze({"name": name, **source}))
            spec = evolve(spec, rest=spec.rest.set("volumes", tuple(volumes)))
        return PodGroup(workload.title, count, workload.namespace, labels, spec, tied=is_daemon)

    def _missing(self, workload: Workload) -> Iterator[PodGroup]:
        there = self.pods_of(workload)
        self._owners.update(dict.fromkeys(map(id, there), workload))
        missing = _at_once(workload) - len(there)
        if missing <= 0:
            return
        newest = max(there, key=lambda pod: pod.metadata.creation_timestamp, default=None)
        label = REVISIONS.get(workload.kind, "")
        revision = "current" if newest is None else newest.metadata.labels.get(label, "")
        if templates := _claim_templates(workload):
            start, names = workload.template_of.spec.start, {pod.metadata.name for pod in there}
            every = (f"{workload.name}-{n}" for n in range(start, start + workload.replicas))
            for pod in islice((each for each in every if each not in names), min(missing, 10_000)):
                if any(f"{workload.namespace}/{t}-{pod}" in self.storage.claims for t in templates):
                    missing -= 1
                    yield self._written(workload, 1, revision, pod)
        if missing:
            yield self._written(workload, missing, revision)

    def _daemon_steps(self, workload: Workload) -> Iterator[Step]:
        """A pod on each node that lets one in and has none yet, running or waiting."""
        group, served = self.template(workload, 1, "current"), set()
        for pod in self.pods_of(workload):
            served.add(pod.spec.node_name)
            for term in node_terms_of(pod.spec) or ():
                served.update(name for each in term.match_fields for name in each.values)
        for node in self.nodes:
            name = node.metadata.name
            if (
                name not in served
                and selector_allows(group, node)
                and not taint_against(group, node)
            ):
                yield Step(group, name)

    def _place_daemons(self) -> None:
        """One that is refused and might yet be let in, after others or in their stead, waits."""
        placing, placed, waiting = Placing(self.problem), [], []
        ranks = (pod.group.spec.priority for room in self.problem.nodes for pod in room.running)
        lowest = min(ranks, default=2**32)
        refused: dict[str, list[tuple[str, str]]] = defaultdict(list)
        for step in self.daemon_steps:
            group, wrong = step.group, placing.take((step,))
            if wrong is None:
                placed.append(step)
            elif group.spec.priority > lowest or affinity_of(group.spec) or spreads_of(group.spec):
                waiting.append(evolve(group, spec=evolve(group.spec, node_name=step.node)))
            else:
                refused[group.name].append((step.node, wrong))
        self.problem = after(self.problem, placed, (*self.problem.groups, *waiting))
        self.refused = [
            f"the pods of {name} must be on {some([node for node, _ in own], 'more nodes')}, "
            f"and {own[0][1]}"
            for name, own in refused.items()
        ]


def _unowned(manifests: Manifests) -> Manifests:
    """What an operator or a CronJob has made wants pods too; a Deployment speaks for its own."""
    deployments = set(map(key_of, manifests.of_kind("Deployment")))

    def freed(obj: Any) -> Any:
        owner = controller_of(obj) if obj.kind in PLACED else None
        if owner is None or (
            owner.kind == "Deployment" and f"{obj.metadata.namespace}/{owner.name}" in deployments
        ):
            return obj
        return evolve(obj, metadata=evolve(obj.metadata, owner_references=()))

    return Manifests(tuple(freed(obj) for obj in manifests.objects if obj.kind != "Pod"))


def _with_hostname(node: Node) -> Node:
    """Every kubelet gives its node this label."""
    meta = node.metadata
    if HOSTNAME in meta.labels:
        return node
    return evolve(node, metadata=evolve(meta, labels=meta.labels.set(HOSTNAME, meta.name)))


def _claim_templates(workload: Workload) -> dict[str, Any]:
    templates = getattr(workload.template_of.spec, "volume_claim_templates", ())
    return {(each.get("metadata") or {}).get("name", ""): each for each in templates}


def _at_once(workload: Workload) -> int:
    """How many pods it wants now: a Job none beyond its completions, and none when it rests."""
    obj = workload.template_of
    if workload.kind != "Job":
        return workload.replicas
    said = {each.type for each in obj.status.conditions if each.status == "True"}
    if obj.spec.suspend or said & {"Complete", "Failed"}:
        return 0
    if obj.spec.completions is None:
        return 0 if obj.status.succeeded else workload.replicas
    return int(min(workload.replicas, obj.spec.completions - obj.status.succeeded))
