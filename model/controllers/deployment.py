"""The Deployment controller: one ReplicaSet a version, and the way from one to the next.

Models ``pkg/controller/deployment`` (``sync.go``, ``rolling.go``, ``recreate.go``). The
arithmetic is in ``scaling.py``, what is about a version in ``new_replica_set.py``. Rules of this
file: availability is what the ReplicaSets' *status* says in the cache. One sync does one thing.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import (
    Condition,
    condition,
    is_deleting,
    key_of,
    with_condition,
)
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Delete, Request, Response
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
)
from wavetank.model.client.controller import Controller, WatchEvent, key_of_owner, owner_key
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.new_replica_set import (
    DESIRED,
    HISTORY,
    MOST,
    REVISION,
    ROLLBACK,
    create_new,
    inherited,
    next_revision,
    number_in,
    revision_of,
    rolled_back,
    same_template,
    sized,
    with_revision,
)
from wavetank.model.controllers.progress import (
    is_complete,
    seconds_left,
    with_available,
    with_failure,
    with_progress,
)
from wavetank.model.controllers.scaling import (
    ReplicaSetSize,
    Rollout,
    Strategy,
    rolling_step,
    scale,
)
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName


@program
def reconcile(view: View, key: str) -> Reconciling:
    """One step of the rollout: make the new ReplicaSet, or scale some, then report."""
    return (yield from _step(view, key, in_full=False))


@program
def reconcile_in_full(view: View, key: str) -> Reconciling:
    """The same, and the Deployment tells clients what nobody else looks at.

    Its revision, why it is available or not, and whether its rollout still makes progress.
    """
    return (yield from _step(view, key, in_full=True))


def _step(view: View, key: str, *, in_full: bool) -> Reconciling:
    deployment = view.get(Deployment, key)
    if deployment is None:
        return Reconciled(note="it is gone")
    claimed = yield from claim(view, deployment, deployment.spec.selector, ReplicaSet)
    if isinstance(claimed, Response):
        return again_after(claimed)
    owned = sorted(claimed, key=lambda rs: (rs.metadata.creation_timestamp, rs.metadata.name))
    new = next((rs for rs in owned if same_template(rs, deployment)), None)
    if is_deleting(deployment):
        return (
            yield from report(view, deployment, owned, new, in_full, note="it is being deleted")
        )
    if ROLLBACK in deployment.metadata.annotations and not deployment.spec.paused:
        yield view.update(rolled_back(deployment, owned))
        return None
    strategy = strategy_of(deployment)
    if in_full and new is not None:
        told = with_revision(deployment, max(revision_of(new), next_revision(owned, new)))
        if told != deployment:
            yield view.update(told)
            return None
    rollout = Rollout.of(_size(new) if new else None, [_size(rs) for rs in owned if rs is not new])
    recreates = deployment.spec.strategy.type == "Recreate"
    sizes: dict[str, int] | None
    if is_scaling(deployment, rollout):
        counted = deployment.status.replicas
        sizes = scale(strategy, rollout, rolling=not recreates, status_replicas=counted)
    elif recreates:
        sizes = recreate_step(view, strategy, rollout, owned, new)
    else:
        sizes = None if new is None else rolling_step(strategy, rollout)
    if sizes is None:
        return (yield from create_new(view, deployment, owned, strategy, in_full=in_full))
    writes = _resize(view, deployment, owned, new, sizes, in_full)
    if deployment.spec.paused or is_over(deployment):
        writes.extend(_old_history(deployment, owned, new))
    for write in writes:
        answer: Response = yield write
        if has_failed(answer):
            return again_after(answer)
    words = ", ".join(f"{name} to {count}" for name, count in sizes.items())
    return (
        yield from report(view, deployment, owned, new, in_full, note=words and f"scale {words}")
    )


def is_scaling(deployment: Deployment, rollout: Rollout) -> bool:
    """Whether nothing is rolled out now: it is paused, or its size has changed.

    That is told by what its ReplicaSets were annotated with when they were last scaled, and comes
    first: a new template waits until all have their share (``isScalingEvent``).
    """
    return deployment.spec.paused or any(
        size.desired is not None and size.desired != deployment.spec.replicas
        for size in rollout.everything
        if size.replicas > 0
    )


def is_over(deployment: Deployment) -> bool:
    """Whether its status says that its rollout is complete."""
    status = deployment.status
    seen = status.observed_generation >= deployment.metadata.generation
    return seen and is_complete(deployment, status)


def strategy_of(deployment: Deployment) -> Strategy:
    """Its bounds as counts."""
    spec = deployment.spec
    if spec.strategy.type == "Recreate":
        return Strategy(spec.replicas, 0, 0)
    return Strategy.of(spec.replicas, spec.strategy.max_surge, spec.strategy.max_unavailable)


def _size(rs: ReplicaSet) -> ReplicaSetSize:
    return ReplicaSetSize(
        rs.metadata.name,
        rs.spec.replicas,
        rs.status.available_replicas,
        rs.metadata.creation_timestamp,
        number_in(rs, DESIRED),
        number_in(rs, MOST),
    )


def recreate_step(
    view: View,
    strategy: Strategy,
    rollout: Rollout,
    owned: list[ReplicaSet],
    new: ReplicaSet | None,
) -> dict[str, int] | None:
    """All old ones down first; the new one only when no old pod is left.

    None: it has to be made now.
    """
    down = {size.name: 0 for size in rollout.old if size.replicas}
    if down:
        return down
    for rs in owned:
        pods = view.managed_by(Pod, rs.metadata.uid)
        if rs is not new and (rs.status.replicas or not all(map(is_terminal, pods))):
            return {}
    if rollout.new is None:
        return None
    if rollout.new.replicas != strategy.replicas:
        return {rollout.new.name: strategy.replicas}
    return {}


def _resize(
    view: View,
    deployment: Deployment,
    owned: list[ReplicaSet],
    new: ReplicaSet | None,
    sizes: dict[str, int],
    in_full: bool,
) -> list[Request]:
    """The updates of the ReplicaSets: their sizes, and what the new one has from the Deployment."""
    writes: list[Request] = []
    for rs in owned:
        name, notes, spec = rs.metadata.name, rs.metadata.annotations, rs.spec
        # 1.34 leaves the note of one that has the right size already, and never rolls out again.
        is_behind = number_in(rs, DESIRED) not in (None, deployment.spec.replicas)
        if name in sizes or (is_behind and spec.replicas):
            notes = sized(notes, strategy_of(deployment))
            spec = evolve(spec, replicas=sizes.get(name, spec.replicas))
        if rs is new:
            notes = inherited(notes, deployment)
            if revision_of(rs) < next_revision(owned, new):
                if in_full and revision_of(rs):
                    earlier = (notes[key] for key in (HISTORY, REVISION) if key in notes)
                    notes = notes.set(HISTORY, ",".join(earlier))
                notes = notes.set(REVISION, str(next_revision(owned, new)))
            spec = evolve(spec, min_ready_seconds=deployment.spec.min_ready_seconds)
        if notes != rs.metadata.annotations or spec != rs.spec:
            metadata = evolve(rs.metadata, annotations=notes)
            writes.append(view.update(evolve(rs, metadata=metadata, spec=spec)))
    return writes


def _old_history(
    deployment: Deployment, owned: list[ReplicaSet], new: ReplicaSet | None
) -> list[Request]:
    """Of the old ReplicaSets those beyond the history limit go, the oldest first, if they are empty
    and their controller has seen that."""
    old = sorted((rs for rs in owned if rs is not new and not is_deleting(rs)), key=revision_of)
    surplus = old[: max(0, len(old) - deployment.spec.revision_history_limit)]
    return [
        Delete("ReplicaSet", key_of(rs), uid=rs.metadata.uid)
        for rs in surplus
        if not rs.spec.replicas
        and not rs.status.replicas
        and rs.metadata.generation <= rs.status.observed_generation
    ]


def report(
    view: View,
    deployment: Deployment,
    owned: list[ReplicaSet],
    new: ReplicaSet | None,
    in_full: bool,
    note: str,
) -> Program[Ask, Any, Reconciled]:
    """Write the Deployment's status, where it has changed."""
    available = sum(rs.status.available_replicas for rs in owned)
    enough = available >= strategy_of(deployment).least_available
    status = evolve(
        deployment.status,
        replicas=sum(rs.status.replicas for rs in owned),
        updated_replicas=new.status.replicas if new else 0,
        ready_replicas=sum(rs.status.ready_replicas for rs in owned),
        available_replicas=available,
        unavailable_replicas=max(0, sum(rs.spec.replicas for rs in owned) - available),
        observed_generation=deployment.metadata.generation,
    )
    after = None
    if not in_full:
        status = evolve(status, conditions=_told(deployment, "Available", str(enough), view.now))
    else:
        status = with_available(status, enough, view.now)
        if not is_deleting(deployment):
            status = with_progress(deployment, status, new, view.now)
            after = seconds_left(deployment, status, view.now)
            if not deployment.spec.paused:
                status = with_failure(status, [new, *owned] if new else owned)
    if status != deployment.status:
        answer: Response = yield view.update_status(evolve(deployment, status=status))
        if not answer.ok:
            return again_after(answer)
    return Reconciled(after, note)


def _told(deployment: Deployment, type: str, status: str, now: int) -> tuple[Condition, ...]:
    """The Deployment's conditions with this one told, since now if it was otherwise before."""
    conditions = deployment.status.conditions
    found = condition(conditions, type)
    if found is not None and found.status == status:
        return conditions
    return with_condition(conditions, type, status, now)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == "Deployment":
        return (event.key,)
    if event.kind == "ReplicaSet":
        return (*owner_key("Deployment", event), *keys_for_orphan(view, event, Deployment))
    return _waiting_for_pods(view, event)


def _waiting_for_pods(view: View, event: WatchEvent) -> tuple[str, ...]:
    """A pod that is gone may be the last one that a Recreate has waited for."""
    if event.type != "DELETED":
        return ()
    sets = filter(None, (view.get(ReplicaSet, key) for key in owner_key("ReplicaSet", event)))
    return tuple(filter(None, (key_of_owner("Deployment", rs) for rs in sets)))


DEPLOYMENT = Controller(
    name=ProcessName("deployment-controller"),
    watches=("Deployment", "ReplicaSet", "Pod"),
    reconcile=reconcile,
    keys=_keys,
)

DEPLOYMENT_IN_FULL = evolve(DEPLOYMENT, reconcile=reconcile_in_full)
"""The same controller where clients look at Deployments."""
