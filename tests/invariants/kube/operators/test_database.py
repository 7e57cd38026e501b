"""The invariants of the database operator, on valid and invalid states and writes."""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.invariants.kube.operators.database import (
    DATABASE_OPERATOR,
    database_operator_pvcs_converge,
)
from wavetank.invariants.reference.controllers.writes import no_lost_update
from wavetank.invariants.reference.operators.database import (
    database_operator_checks_owner_uid_on_delete,
)
from wavetank.model.api.meta import ObjectMeta, OwnerReference, key_of
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Delete, Update
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.index import Cache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.users import Apply, DeleteObject
from wavetank.model.controllers.database_operator import DATABASE, database
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

OPERATOR = DATABASE_OPERATOR
OURS = f"{DATABASE} default/db"


def at_rest(*actions: Action, config: KubeConfig | None = None) -> ControlPlane:
    """The world after these actions, each given time to have its effects."""
    plane = KUBE.start(config or defect_named("A13").config)
    for action in (None, *actions):
        plane = plane if action is None else KUBE.step(plane, action).world
        for _ in range(4):
            plane = fair_round(KUBE, plane)
    return plane


@pytest.mark.parametrize(
    ("actions", "claims"),
    [((), 1), ((Apply(f"{OURS}#2"),), 0), ((DeleteObject(OURS),), 0)],
    ids=["as it begins", "without members", "deleted"],
)
def test_a_database_has_a_volume_a_member(actions: tuple[Action, ...], claims: int) -> None:
    plane = at_rest(*actions)
    assert len(plane.objects("PersistentVolumeClaim")) == claims
    assert list(database_operator_pvcs_converge(plane)) == []


def test_a_volume_that_nobody_needs_and_one_that_is_missing() -> None:
    plane = at_rest()
    more = evolve(plane.object(DATABASE, "default/db"), spec=database("db", 2, 3).spec)
    (kv,) = (kv for kv in plane.store.keys.values() if kv.value.kind == DATABASE)
    plane = evolve(plane, store=plane.store.put(kv.key, more))
    assert list(database_operator_pvcs_converge(plane)) == [
        "PersistentVolumeClaim default/db-0 requests 1 GiB, but Database db specifies 3 GiB",
        "Database member db-1 has no PersistentVolumeClaim",
    ]
    plane = evolve(plane, store=plane.store.delete(kv.key))
    assert list(database_operator_pvcs_converge(plane)) == [
        "PersistentVolumeClaim default/db-0 still exists, although no member of Database db "
        "needs it"
    ]


def view_of(obj: Any) -> View:
    """The view of a process that knows this one object."""
    return View((obj.kind,), (Cache.of(FrozenMap({key_of(obj): Cached(obj, 1)})),))


def said(
    monitor: Callable[..., Generator[str, None, Any]], state: Any, *history: Asked | ApiEvent
) -> list[str]:
    """All that a monitor says of a history."""
    found = []
    for seen in history:
        step = monitor(state, seen)
        while True:
            try:
                found.append(next(step))
            except StopIteration as end:
                state = end.value
                break
    return found


def with_uid(uid: str, members: int = 1) -> Any:
    it = database("db", members, 1)
    return evolve(it, metadata=evolve(it.metadata, uid=uid))


@pytest.mark.parametrize(("owner", "is_broken"), [("uid-1", False), ("uid-2", True)])
def test_who_starts_again_in_the_past_deletes_what_another_has(owner: str, is_broken: bool) -> None:
    reference = OwnerReference("Database", "db", owner)
    claim = PersistentVolumeClaim(ObjectMeta("db-0", uid="c", owner_references=(reference,)))
    request = Delete(claim.kind, key_of(claim))
    asked = Asked(OPERATOR, "default/db", request, True, view_of(with_uid("uid-1")), None)
    gone = ApiEvent(
        "deleted", claim.kind, "default/db-0", "c", 9, OPERATOR, claim, claim, request, 0
    )
    found = said(database_operator_checks_owner_uid_on_delete, "", asked, gone)
    assert bool(found) is is_broken


@pytest.mark.parametrize(("there", "is_broken"), [(1, False), (2, True)])
def test_a_write_of_a_whole_object_takes_back_what_its_writer_has_not_seen(
    there: int, is_broken: bool
) -> None:
    read = with_uid("uid-1")
    request = Update(read)
    asked = Asked(OPERATOR, "default/db", request, True, view_of(read), None)
    before = with_uid("uid-1", there)
    done = ApiEvent(
        "updated", DATABASE, "default/db", "uid-1", 9, OPERATOR, read, before, request, 0
    )
    found = said(no_lost_update, FrozenMap(), asked, done)
    assert bool(found) is is_broken
