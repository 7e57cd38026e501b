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
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.index import InformerCache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.users import Apply, DeleteObject
from wavetank.model.controllers.database_operator import DATABASE_KIND, new_database
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

OPERATOR = DATABASE_OPERATOR
OURS = f"{DATABASE_KIND} default/db"


def converged_state(*actions: Action, config: KubeConfig | None = None) -> ControlPlane:
    """The state after these actions, each given time to have its effects."""
    plane = KUBE.start(config or defect_named("A13").config)
    for action in (None, *actions):
        plane = plane if action is None else KUBE.step(plane, action).state
        for _ in range(4):
            plane = run_fair_round(KUBE, plane)
    return plane


@pytest.mark.parametrize(
    ("actions", "claims"),
    [((), 1), ((Apply(f"{OURS}#2"),), 0), ((DeleteObject(OURS),), 0)],
    ids=["as it begins", "without members", "deleted"],
)
def test_database_has_one_volume_per_member(actions: tuple[Action, ...], claims: int) -> None:
    plane = converged_state(*actions)
    assert len(plane.objects("PersistentVolumeClaim")) == claims
    assert list(database_operator_pvcs_converge(plane)) == []


def test_surplus_and_missing_volumes_are_reported() -> None:
    plane = converged_state()
    more = evolve(plane.object(DATABASE_KIND, "default/db"), spec=new_database("db", 2, 3).spec)
    (kv,) = (kv for kv in plane.store.keys.values() if kv.value.kind == DATABASE_KIND)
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
    return View((obj.kind,), (InformerCache.of(FrozenMap({key_of(obj): CachedObject(obj, 1)})),))


def violations_for(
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


def database_with_uid(uid: str, members: int = 1) -> Any:
    it = new_database("db", members, 1)
    return evolve(it, metadata=evolve(it.metadata, uid=uid))


@pytest.mark.parametrize(("owner", "is_broken"), [("uid-1", False), ("uid-2", True)])
def test_operator_deleting_another_owners_claim_is_reported(owner: str, is_broken: bool) -> None:
    reference = OwnerReference("Database", "db", owner)
    claim = PersistentVolumeClaim(ObjectMeta("db-0", uid="c", owner_references=(reference,)))
    request = Delete(claim.kind, key_of(claim))
    asked = Asked(OPERATOR, "default/db", request, True, view_of(database_with_uid("uid-1")), None)
    gone = ApiEvent(
        "deleted", claim.kind, "default/db-0", "c", 9, OPERATOR, claim, claim, request, 0
    )
    found = violations_for(database_operator_checks_owner_uid_on_delete, "", asked, gone)
    assert bool(found) is is_broken


@pytest.mark.parametrize(("there", "is_broken"), [(1, False), (2, True)])
def test_full_update_overwriting_unseen_changes_is_reported(there: int, is_broken: bool) -> None:
    read = database_with_uid("uid-1")
    request = Update(read)
    asked = Asked(OPERATOR, "default/db", request, True, view_of(read), None)
    before = database_with_uid("uid-1", there)
    done = ApiEvent(
        "updated", DATABASE_KIND, "default/db", "uid-1", 9, OPERATOR, read, before, request, 0
    )
    found = violations_for(no_lost_update, FrozenMap(), asked, done)
    assert bool(found) is is_broken
