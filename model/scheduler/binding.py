"""Binding cycle: assume, Reserve, Permit, PreBind, Bind and PostBind.

Models ``bindingCycle`` and ``handleBindingCycleError`` (pkg/scheduler/schedule_one.go). A failure
at any point is handled by :func:`give_up`. A waiting pod keeps its reserved resources and is
rechecked through the work queue.
"""

from __future__ import annotations

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.client.effects import (
    Enqueue,
    Look,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    Spawn,
    Tell,
)
from wavetank.model.client.observed import Reserves
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.scheduler.cache import is_settled, snapshot_of
from wavetank.model.scheduler.memory import Assumed, Memory, nominate
from wavetank.model.scheduler.plugin import Wait
from wavetank.model.scheduler.plugins import VOLUME_BINDING
from wavetank.model.scheduler.profile import Profile
from wavetank.model.scheduler.queue import (
    backoff_left,
    profile_for,
    waiting_pods,
    with_failure,
    woken_by_room,
)
from wavetank.model.scheduler.rejection import Refusal
from wavetank.model.scheduler.unschedulable import ERROR, report
from wavetank.model.scheduler.volumes import open_claims, wait_for_claims

WAIT_MAX = 900
"""Maximum seconds that a pod waits at Permit, whatever timeout the plugin requests."""


def assume(view: View, memory: Memory, profile: Profile, pod: Pod, node: str) -> Reconciling:
    """Assume the pod on the node and run Reserve. Binding proceeds concurrently with the next
    pod.
    """
    key = key_of(pod)
    is_slow = bool(memory.plugins or open_claims(view, pod))
    assumed = Assumed(pod.metadata.uid, node, view.now, is_slow=is_slow)
    memory = nominate(evolve(memory, assumed=memory.assumed.set(key, assumed)), key, pod, "")
    yield Remember(memory)
    if is_slow:
        yield Tell(Reserves(key, node, view, memory))
        yield Enqueue(waiting_pods(memory))
    name, result = _asked("reserve", view, memory, profile, pod)
    if isinstance(result, Refusal):
        return (yield from give_up(view, profile, pod, node, name, result))
    return (yield from go_on(view, memory, profile, pod))


def go_on(view: View, memory: Memory, profile: Profile, pod: Pod) -> Reconciling:
    """Start the binding cycle of an assumed pod, unless it must wait or has timed out."""
    key = key_of(pod)
    assumed = memory.assumed[key]
    node = assumed.node_name
    if assumed.waits_for == VOLUME_BINDING:
        seconds = profile.config.bind_timeout_seconds
        name, result = VOLUME_BINDING, wait_for_claims(view, pod, assumed, seconds)
    else:
        name, result = _asked("permit", view, memory, profile, pod)
    if isinstance(result, Wait):
        remaining = assumed.bound_at + result.seconds - view.now
        if remaining > 0:
            yield Remember(_waiting(memory, pod, name))
            return Reconciled(remaining, f"assumed on node {node}, waiting for plugin {name}")
        result = Refusal((f"it has waited for {name} for {result.seconds} s",))
    if result is not None:
        return (yield from give_up(view, profile, pod, node, name, result))
    if assumed.waits_for:
        yield Remember(_waiting(memory, pod, ""))
    yield Spawn(bind, (view, key, node))
    return Reconciled(note=f"assumed on node {node}")


def _asked(
    point: str, view: View, memory: Memory, profile: Profile, pod: Pod
) -> tuple[str, Refusal | Wait | None]:
    """Run an extension point. Return the first rejection, or else the shortest wait, with its
    plugin.
    """
    waits, node = {}, memory.assumed[key_of(pod)].node_name
    for plugin, run_plugin in profile.at[point]:
        snapshot = snapshot_of(view, memory)
        info = snapshot.named(node)
        result = (
            Refusal((f"node {node} is gone",)) if info is None else run_plugin(pod, info, snapshot)
        )
        if isinstance(result, Refusal):
            return plugin.name, result
        if result is not None:
            waits[min(result.seconds, WAIT_MAX)] = plugin.name
    return next(((waits[seconds], Wait(seconds)) for seconds in sorted(waits)), ("", None))


def _assumed(memory: Memory, pod: Pod) -> Assumed | None:
    found = memory.assumed.get(key_of(pod))
    return found if found is not None and found.uid == pod.metadata.uid else None


def _waiting(memory: Memory, pod: Pod, plugin: str) -> Memory:
    assumed = _assumed(memory, pod)
    if assumed is None:
        return memory
    waiting = evolve(assumed, waits_for=plugin)
    return evolve(memory, assumed=memory.assumed.set(key_of(pod), waiting))


@program
def bind(view: View, key: str, node: str) -> Reconciling:
    """Run one binding cycle. It exits while claims are being bound, and restarts once they are."""
    pod = view.get(Pod, key)
    profile = None if pod is None else profile_for((yield Recall()), pod)
    assert pod is not None and profile is not None
    for plugin, step in (*profile.at["pre_bind"], profile.at["bind"][0]):
        refusal = yield from step(view, pod, node)
        if refusal is not None:
            return (yield from give_up(view, profile, pod, node, plugin.name, refusal))
        if plugin.name == VOLUME_BINDING and open_claims(view, pod):
            yield Remember(_waiting((yield Recall()), pod, plugin.name))
            return Reconciled(0, f"waiting for its volumes to be bound on node {node}")
    for _, step in profile.at["post_bind"]:
        yield from step(view, pod, node)
    return Reconciled(note=f"bound to node {node}")


def give_up(
    view: View, profile: Profile, pod: Pod, node: str, plugin: str, refusal: Refusal
) -> Reconciling:
    """Run Unreserve in reverse order, put the pod in backoff, and wake pods that may now fit."""
    for _, unreserve in reversed(profile.at["unreserve"]):
        yield from unreserve(view, pod, node)
    key, message = key_of(pod), ", ".join(refusal.reasons)
    yield from report(view, pod, ERROR, message)
    memory: Memory = yield Recall()
    assumed = _assumed(memory, pod)
    if assumed is None:
        return Reconciled(note=message)
    latest: View = yield Look()
    if not is_settled(assumed, latest.get(Pod, key)):
        memory = with_failure(memory, pod, latest.now, (plugin,), is_error=True)
    memory = forget(memory, key)
    yield Remember(memory)
    yield Enqueue(woken_by_room(memory, latest, pod, node))
    return Reconciled(backoff_left(memory, key, latest.now), message)


def forget(memory: Memory, key: str) -> Memory:
    """Remove the assumed pod, releasing its resources (``ForgetPod``)."""
    return evolve(memory, assumed=memory.assumed.discard(key))
