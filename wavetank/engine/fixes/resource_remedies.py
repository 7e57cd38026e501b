"""The remedies that change a container's requests and limits."""

from __future__ import annotations

from wavetank.engine.fixes.proposals import (
    NO_PROPOSAL,
    Proposal,
    Remedy,
    Target,
    with_margin,
)
from wavetank.manifests.inventory.container_settings import (
    containers_of,
)
from wavetank.manifests.inventory.workloads import (
    POD_SOURCE_KINDS,
    representative_pod,
)
from wavetank.model.cluster.load import server_of
from wavetank.model.kubelet.oom_killer import memory_limit

GUESSED_MEMORY = 512 << 20


def _format_mebibytes(amount: int) -> str:
    return f"{-(-amount >> 20)}Mi"


def _higher_memory_limit(target: Target, strength: int) -> Proposal:
    """Allow what a container uses, with a margin. For a leak, try 4, 16 and 64 times the limit."""
    edits = []
    caveat = ""
    cause = ""
    for path, each, behaviour in target.containers():
        limit = each.resources.limits.get("memory", 0)
        if limit and (behaviour.leaks or behaviour.memory > limit):
            wanted = max(
                with_margin(behaviour.memory), limit * 4**strength if behaviour.leaks else 0
            )
            edits.append(target.edit(f"{path}.resources.limits.memory", _format_mebibytes(wanted)))
            cause = f"{each.name} exceeds its memory limit, and is OOMKilled"
            if behaviour.leaks:
                caveat = f"{each.name} leaks memory, so a higher limit only delays the kill"
    text = f"a memory limit of {edits[0].value}" if edits else ""
    return Proposal(text, tuple(edits), caveat, verb="set", cause=cause, is_guess=bool(caveat))


def _first_memory_limit(target: Target, _: int) -> Proposal:
    edits = [
        target.edit(f"{path}.resources.limits.memory", _format_mebibytes(2 * needed))
        for path, each, behaviour in target.containers()
        if behaviour.leaks and "memory" not in each.resources.limits
        if (needed := max(behaviour.memory, each.resources.requests.get("memory", 0)))
    ]
    return Proposal("a memory limit", tuple(edits), "the leak then restarts the container")


def _memory_request(target: Target, _: int) -> Proposal:
    edits = [
        target.edit(f"{path}.resources.requests.memory", _format_mebibytes(behaviour.memory))
        for path, each, behaviour in target.containers()
        if behaviour.memory > each.requests.get("memory", 0)
    ]
    return Proposal("a memory request for what it uses", tuple(edits))


def _more_cpu(target: Target, _: int) -> Proposal:
    """Give the server its share with a margin: as a limit or, if its node is short, a request."""
    shortage = target.shortage
    pod = representative_pod(target.workload.template_of)
    if shortage is None or pod is None:
        return NO_PROPOSAL
    wanted = with_margin(shortage.share)
    name = server_of(pod).name
    path, server = next(each for each in containers_of(target.workload) if each[1].name == name)
    limit = server.resources.limits.get("cpu")
    edits = {}
    if shortage.is_node_bound:
        edits["request"] = target.edit(f"{path}.resources.requests.cpu", f"{wanted}m")
    if limit and limit < wanted:
        edits["limit"] = target.edit(f"{path}.resources.limits.cpu", f"{wanted}m")
    text = f"a CPU {' and '.join(edits)} of {wanted}m"
    return Proposal(text, tuple(edits.values()), verb="set")


def _request_up_to_limit(target: Target, _: int) -> Proposal:
    """Propose memory requests equal to the limits, which then fit any node that takes the pod."""
    edits = tuple(
        target.edit(f"{path}.resources.requests.memory", _format_mebibytes(limit))
        for path, each in containers_of(target.workload)
        if (limit := each.limits.get("memory", 0)) > each.requests.get("memory", 0)
    )
    return Proposal("a memory request that equals its limit", edits, verb="set", is_guess=True)


def _fitting_memory_limit(target: Target, _: int) -> Proposal:
    """Limit each container to its request, or to its declared use with a margin."""
    edits = []
    amounts = []
    for path, each in containers_of(target.workload):
        limit = memory_limit(target.workload.spec, each)
        request = each.requests.get("memory", 0)
        if limit is None or 0 < request < limit:
            uses = target.behaviour_of(each).memory
            wanted = max(request, with_margin(uses)) or GUESSED_MEMORY
            amounts.append(_format_mebibytes(wanted))
            edits.append(target.edit(f"{path}.resources.limits.memory", amounts[-1]))
            if 0 < request < wanted:  # a missing request defaults to the limit
                edits.append(target.edit(f"{path}.resources.requests.memory", amounts[-1]))
    text = f"a memory limit of {' and '.join(dict.fromkeys(amounts))}"
    caveat = "a container that needs more is OOMKilled; if yours does, raise its request too"
    return Proposal(text, tuple(edits), caveat, verb="set", is_guess=True)


HIGHER_MEMORY_LIMIT = Remedy(_higher_memory_limit, POD_SOURCE_KINDS, strengths=3)
FIRST_MEMORY_LIMIT = Remedy(_first_memory_limit, POD_SOURCE_KINDS)
MEMORY_REQUEST = Remedy(_memory_request, POD_SOURCE_KINDS)
MORE_CPU = Remedy(_more_cpu)
REQUEST_UP_TO_LIMIT = Remedy(_request_up_to_limit, POD_SOURCE_KINDS)
FITTING_MEMORY_LIMIT = Remedy(_fitting_memory_limit, POD_SOURCE_KINDS)
