"""Requests that fail while a workload is rolled out: each kind of pod is tried by itself.

Rules of this file: a workload is put up alone with its Services, in a cluster in which nothing
fails, and clients ask all the time. Those whose pods stop and get ready alike are tried once: what
is found of one holds for all of them. Requests that fail whatever the pods do are not told here:
then a rollout is an outage, which an ordinary day shows.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.checks.causes import Cause, Weight, the_same_of
from wavetank.checks.days import ordinary_checker
from wavetank.checks.experiment import rollout_of
from wavetank.checks.rollouts import services_of
from wavetank.checks.small import alone
from wavetank.checks.stories import happened
from wavetank.inventory.placeholders import next_of
from wavetank.inventory.workloads import Workload, about, daemons, with_at_most, workloads
from wavetank.manifests import Manifests
from wavetank.model.api.pod import Container, PodSpec, Probe
from wavetank.model.api.service import Service
from wavetank.model.api.wire import freeze
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.runs.run import Run
from wavetank.traces.record import build_trace
from wavetank.worlds import layer_named

ROLLED_OUT = ("Deployment", "StatefulSet", "DaemonSet")
"""Kinds that replace their pods one after the other."""

PODS_MOST = 3
"""Pods of a workload that is tried: one is asked, and others answer."""

WARM_UP = 8
"""Fair rounds until such a small cluster is at rest."""

USUAL = Behaviour(opens_after=3, hook_takes=10)
"""What containers do: they listen after some seconds, and stop at once when they are told to. Of a
preStop hook that runs something it is believed that it waits for long enough."""

SLEEP = freeze({"preStop": {"sleep": {"seconds": 10}}})
"""The ``lifecycle`` of a container that goes on until all nodes have heard that its pod goes."""

PROBE = Probe(rest=freeze({"tcpSocket": {"port": 80}}))
"""Asks whether a container listens; :data:`USUAL` ones do so on all ports at once."""

NAME = "requests fail during a rollout"


def request_causes(
    manifests: Manifests, config: KubeConfig, down: Collection[str] = ()
) -> Iterator[Cause]:
    """The workloads of which a rollout costs requests.

    Not those behind a headless Service: its clients choose their pod, and no node has rules for it.
    Nor those behind a Service that is known to be ``down`` meanwhile, by kind and key.
    """
    alike: dict[Hashable, list[tuple[Workload, tuple[Service, ...]]]] = {}
    for workload in (*workloads(manifests), *daemons(manifests)):
        serving = services_of(manifests, workload)
        reached = tuple(s for s in serving if s.spec.ports and s.spec.cluster_ip != "None")
        if workload.kind in ROLLED_OUT and reached and not any(about(s) in down for s in serving):
            alike.setdefault(_manner(workload), []).append((workload, reached))
    for group in alike.values():
        run = _tried(config, *group[0])
        if run is not None:
            yield _cause(run, [workload for workload, _ in group], group[0][1][0])


def _manner(workload: Workload) -> Hashable:
    """How the pods of a workload get ready and stop, and in which order they are replaced."""
    spec = workload.template_of.spec
    order = spec.strategy if workload.kind == "Deployment" else spec.update_strategy
    containers = tuple(
        (each.readiness_probe is not None, each.rest.get("lifecycle"))
        for each in workload.spec.containers
    )
    grace = workload.spec.termination_grace_period_seconds
    return workload.kind, order, workload.replicas > 1, frozenset(containers), grace


def _tried(whole: KubeConfig, workload: Workload, serving: Sequence[Service]) -> Run[Any] | None:
    """The run in which a request fails that would not if the pods got ready and stopped with care;
    None when there is none."""
    owner = with_at_most(workload.as_scaled, PODS_MOST)
    images = {each.image for each in owner.spec.template.spec.containers}
    config = evolve(
        alone(whole, (*serving, owner)),
        warm_up=WARM_UP,
        wishes=1,
        behaviours=FrozenMap(dict.fromkeys((*images, *map(next_of, images)), USUAL)),
    )
    run = _rolled_out(config, owner)
    if not _loses_requests(run):
        return None
    template = owner.spec.template
    template = evolve(template, spec=with_care(template.spec))
    careful = evolve(owner, spec=evolve(owner.spec, template=template))
    if _loses_requests(
        _rolled_out(evolve(config, objects=(*config.objects[:-1], careful)), careful)
    ):
        return None
    return _without_idle_steps(run)


def _rolled_out(config: KubeConfig, owner: Any) -> Run[Any]:
    """The workload gets another image, and the cluster comes to rest; or something is found."""
    layer = layer_named("traffic")
    run = Run(layer, config, ordinary_checker(layer))
    if not run.findings and run.try_step(rollout_of(owner)):
        run.settle()
    return run


def _loses_requests(run: Run[Any]) -> bool:
    """What else there is to say of a rollout is found on an ordinary day."""
    return bool(run.findings) and run.findings[0].invariant.name == "no_request_fails"


def with_care(spec: PodSpec) -> PodSpec:
    """The pods as they lose no request: asked whether they listen, and slow to stop."""
    grace = max(spec.termination_grace_period_seconds, 30)
    containers = tuple(map(_with_care, spec.containers))
    return evolve(spec, containers=containers, termination_grace_period_seconds=grace)


def _with_care(container: Container) -> Container:
    probe = container.readiness_probe or PROBE
    return evolve(container, readiness_probe=probe, rest=container.rest.set("lifecycle", SLEEP))


def _without_idle_steps(run: Run[Any]) -> Run[Any]:
    """The same without what changed nothing, such as the requests that were answered."""
    world = run.layer.start(run.config)
    kept = []
    for action in run.actions:
        after = run.layer.step(world, action).world
        if after is not world or action is run.actions[-1]:
            kept.append(action)
        world = after
    again = Run(run.layer, run.config, run.checker)
    for action in kept:
        again.try_step(action)
    return again if again.findings else run


def _cause(run: Run[Any], alike: Sequence[Workload], service: Service) -> Cause:
    """In the words of the other findings."""
    trace = build_trace(run, None, "ordinary day", None)
    is_early = "does not listen" in trace.evidence[1]
    why, suggestion = TOO_EARLY if is_early else TOO_SOON
    hooks = (each.rest.get("lifecycle") or () for each in alike[0].spec.containers)
    if is_early and not any("preStop" in each for each in hooks):
        suggestion += f"; and when a pod stops, {TOO_SOON[1]}"
    story = [
        f"{alike[0].title}: while it is rolled out, some requests to Service "
        f"{service.metadata.name} fail, though other pods could answer: {why}",
    ]
    story += the_same_of([each.title for each in alike[1:]])
    return Cause(
        NAME,
        tuple(story),
        suggestion,
        Weight.WARNING,
        about=about(service),
        shown=trace,
        happened=happened(run, with_evidence=True)[:-1],
        blames=("readinessProbe",) if is_early else (),
    )


TOO_SOON = (
    "a pod that is told to stop has stopped before all nodes have taken its address out of their "
    "rules",
    "let it answer for some seconds more, in each container: "
    "lifecycle: {preStop: {sleep: {seconds: 10}}}, within terminationGracePeriodSeconds",
)
TOO_EARLY = (
    "a new pod counts as ready as soon as it runs, and is sent requests before it listens",
    "a readinessProbe that asks the port to which the Service sends",
)
"""Why requests fail, and what helps."""
