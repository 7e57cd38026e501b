"""What must hold of an operator and its custom resources, where one runs.

Rules of this file: what a database should have is told from its spec alone, and whose something is
by the uid of its owner; nothing that the operator decides with is asked.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history, sometimes
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create, Delete, List, Update
from wavetank.model.apiserver.watch_cache import NO_OBJECTS
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.stalls import STALL
from wavetank.model.sorts import ProcessName, Uid

OPERATOR = ProcessName("database-operator")
DATABASE = "Database.example.com"
GIB = 1024**3


def has_operator(plane: ControlPlane) -> bool:
    """Whether the world has the operator of databases."""
    return OPERATOR in plane.processes


@sometimes("kube", source="Sieve, OSDI 2022: intermediate states", needs=has_operator)
def a_database_says_more_than_it_has(plane: ControlPlane) -> bool:
    """The operator has noted how large the volumes of a database are, and one is smaller."""
    said = {it.metadata.uid: it.status.get("gigabytes", 0) * GIB for it in plane.objects(DATABASE)}
    return any(
        claim.spec.resources.requests["storage"] < said.get(owner.uid, 0)
        for claim in plane.objects(PersistentVolumeClaim.kind)
        if (owner := controller_of(claim)) is not None
    )


@sometimes("kube", source="Sieve, OSDI 2022: intermediate states", needs=has_operator)
def an_operator_dies_half_way(plane: ControlPlane) -> bool:
    """It is down, and has left a database that says more than it has."""
    return not plane.processes[OPERATOR].up and a_database_says_more_than_it_has(plane)


def _on_their_way_out(plane: ControlPlane) -> Iterator[tuple[str, Any]]:
    """(API server, what bears its name by now) for each database that it shows and that is gone."""
    for name, server in plane.servers.items():
        cache = server.cache
        if cache is not None:
            for key, shown in cache.objects.get(DATABASE, NO_OBJECTS).items():
                now = plane.object(DATABASE, key)
                is_gone = now is None or now.metadata.uid != shown.obj.metadata.uid
                if is_gone and is_deleting(shown.obj):
                    yield name, now


def _made_anew(plane: ControlPlane) -> Iterator[str]:
    """The API servers that show one, and go on showing it, whose successor has volumes."""
    claims = [controller_of(claim) for claim in plane.objects(PersistentVolumeClaim.kind)]
    uids = [owner.uid for owner in claims if owner is not None]
    for name, now in _on_their_way_out(plane):
        if name in plane.stalled and now is not None and now.metadata.uid in uids:
            yield name


def _may_see_the_past(plane: ControlPlane) -> bool:
    return has_operator(plane) and not plane.faults.is_spent(STALL)


@sometimes("kube", source="Sieve, OSDI 2022: stale states", needs=_may_see_the_past)
def an_api_server_shows_a_database_that_is_gone(plane: ControlPlane) -> bool:
    """An API server shows a database on its way out that has gone since."""
    return any(True for _ in _on_their_way_out(plane))


@sometimes("kube", source="Sieve, OSDI 2022: stale states", needs=_may_see_the_past)
def an_api_server_goes_on_showing_a_database(plane: ControlPlane) -> bool:
    """Such an API server stands still."""
    return any(name in plane.stalled for name, _ in _on_their_way_out(plane))


@sometimes("kube", source="Sieve, OSDI 2022: stale states", needs=_may_see_the_past)
def an_api_server_shows_the_database_before(plane: ControlPlane) -> bool:
    """An API server shows a database on its way out that was made anew since."""
    return any(True for _ in _made_anew(plane))


@sometimes("kube", source="Sieve, OSDI 2022: stale states", needs=_may_see_the_past)
def an_operator_starts_from_the_past(plane: ControlPlane) -> bool:
    """The operator is down, and will begin with what such an API server shows."""
    return not plane.processes[OPERATOR].up and plane.connections[OPERATOR] in _made_anew(plane)


@eventually(
    "kube", source="Sieve, OSDI 2022: unobserved and intermediate states", within=rounds_to_rest
)
def a_database_has_its_volumes(plane: ControlPlane) -> Iterator[str]:
    """In the end there is a volume for each member of a database, as large as it says, no other.

    Volumes grow, and never shrink.
    """
    if OPERATOR not in plane.processes:
        return
    wanted = {
        (it.metadata.uid, f"{it.metadata.name}-{nth}"): it.spec["gigabytes"] * GIB
        for it in plane.objects(DATABASE)
        for nth in range(it.spec["members"])
    }
    for claim in plane.objects(PersistentVolumeClaim.kind):
        owner = controller_of(claim)
        if owner is None or owner.kind != DATABASE.partition(".")[0]:
            continue
        size = wanted.pop((owner.uid, claim.metadata.name), None)
        has = claim.spec.resources.requests["storage"]
        if size is None:
            yield f"claim {key_of(claim)} is still there, and no member of {owner.name} needs it"
        elif has < size:
            yield f"claim {key_of(claim)} asks for {has // GIB} GiB, {owner.name} for {size // GIB}"
    for _, name in wanted:
        yield f"the member {name} has no claim"


@history(
    "kube",
    source="Sieve, OSDI 2022: stale states; rabbitmq/cluster-operator issue 648 [DEL-1, GC-1]",
    start=Uid(""),
    sees=(Asked, ApiEvent),
    by=(OPERATOR,),
)
def an_operator_deletes_for_the_owner_it_knows(
    acts_for: Uid, seen: Asked | ApiEvent
) -> Generator[str, None, Uid]:
    """What an operator deletes belongs to the resource that it looks at, not to its successor."""
    if isinstance(seen, Asked):
        if seen.process != OPERATOR or not isinstance(seen.request, Delete):
            return acts_for
        it: Any = seen.view.get(DATABASE, str(seen.key))
        return acts_for if it is None else it.metadata.uid
    if seen.by != OPERATOR or not isinstance(seen.request, Delete) or seen.before is None:
        return acts_for
    owner = controller_of(seen.before)
    if owner is not None and owner.uid != acts_for and not is_deleting(seen.before):
        yield (
            f"{seen.sentence()} for {owner.kind} {owner.name} ({acts_for}), and it was that of "
            f"{owner.uid}"
        )
    return acts_for


@history(
    "kube",
    source="Kubernetes documentation: Finalizers [FIN-2]",
    sees=(Asked,),
    by=("database-operator",),
)
def an_operator_holds_its_resource_first(nothing: None, seen: Asked) -> Iterator[str]:
    """Nothing is made for a database before a finalizer keeps that from going without it."""
    it = seen.view.get(DATABASE, str(seen.key))
    if isinstance(seen.request, Create) and not it.metadata.finalizers:
        yield f"{seen.sentence()}: if {seen.key} is deleted now, nobody clears that away"


def _is_its(obj: Any, it: Any) -> bool:
    return any(each.uid == it.metadata.uid for each in obj.metadata.owner_references)


@history(
    "kube", source="Sieve, OSDI 2022: unobserved states [HOT-1]", sees=(Asked,), by=(OPERATOR,)
)
def an_operator_asks_for_what_is_needed(nothing: None, seen: Asked) -> Iterator[str]:
    """It makes what is missing, as large as is said, and deletes what no member needs: a pod once,
    a claim after its pod."""
    request, view = seen.request, seen.view
    it = view.get(DATABASE, str(seen.key))
    if isinstance(request, Create):
        obj: Any = request.obj
        there = view.get(obj.kind, key_of(obj))
        if there is not None and there.metadata.labels == obj.metadata.labels:
            yield f"{seen.sentence()}, which is there"
        size = it.spec["gigabytes"] * GIB
        if (
            isinstance(obj, PersistentVolumeClaim)
            and obj.spec.resources.requests["storage"] != size
        ):
            yield f"{seen.sentence()}, of another size than {seen.key} says"
    elif isinstance(request, Delete):
        name, _, nth = request.key.rpartition("-")
        obj, pod = view.get(request.kind, request.key), view.get("Pod", request.key)
        if name != seen.key or (obj is pod and is_deleting(pod)):
            yield f"{seen.sentence()}, which is another's, or on its way out"
        elif not is_deleting(it) and int(nth) < it.spec["members"]:
            yield f"{seen.sentence()}, which a member needs"
        elif not is_deleting(it) and pod is not None and obj is not pod and pod.metadata.labels:
            yield f"{seen.sentence()}, whose pod is still there"


@eventually("kube", source="Kubernetes documentation: Operator pattern", within=rounds_to_rest)
def a_database_has_its_pods(plane: ControlPlane) -> Iterator[str]:
    """In the end a database has a pod for each member and tells its size, or has gone."""
    for it in plane.objects(DATABASE) if has_operator(plane) else ():
        pods = [pod for pod in plane.objects("Pod") if _is_its(pod, it)]
        if not all(pod.metadata.labels for pod in pods):
            continue  # a user has taken one out of its sight
        if is_deleting(it):
            if "example.com/volumes" in it.metadata.finalizers:
                yield f"database {key_of(it)} is not let go"
        elif len(pods) != it.spec["members"] or it.status.get("gigabytes") != it.spec["gigabytes"]:
            yield f"database {key_of(it)} has {len(pods)} pods, and tells {dict(it.status)}"


@history(
    "kube",
    source="Kubernetes documentation: Finalizers [FIN-2]",
    start=frozenset(),
    sees=(Answered, ReconcileBegan),
    by=(OPERATOR,),
)
def an_operator_lets_its_resource_go_last(
    owners: frozenset[str], seen: Answered | ReconcileBegan
) -> Generator[str, None, frozenset[str]]:
    """A database keeps its finalizer while the API server lists something of it."""
    if isinstance(seen, ReconcileBegan):
        return frozenset()
    request = seen.request
    if seen.process != OPERATOR:
        return owners
    if isinstance(request, Update) and request.obj.metadata.uid in owners:
        yield f"{seen.sentence()}, and it was just told that something of it is left"
    listed = seen.response.obj if isinstance(request, List) and seen.response.ok else ()
    return owners.union(each.uid for kv in listed for each in kv.value.metadata.owner_references)
