"""Forms of small values: what is told of each sort, and what of that two forms may share."""

from typing import Annotated, Any, Generic, NewType, TypeVar

import pytest
from attrs import frozen

from wavetank.model.assembled.kube import KUBE
from wavetank.model.canonical import (
    at_most,
    by_occurrence,
    canonical,
    counted_from,
    in_order,
    left_out,
    values_of,
)
from wavetank.model.cluster.kubectl import delete
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import begin
from wavetank.model.renaming import renamed
from wavetank.model.semantic_types import NodeName, ObjectKey, ProcessName, Uid

Berth = NewType("Berth", int)
Quay = NewType("Quay", Berth)
Captain = NewType("Captain", str)
M = TypeVar("M")


@frozen
class Crane(Generic[M]):
    held: M | None = None


@frozen
class Ship:
    captain: Captain
    berth: Berth = Berth(0)
    length: int = 0
    before: tuple[Berth, ...] = ()
    crane: Crane[Berth] = Crane()


Hour = Annotated[int, "Hour"]


@frozen
class Tide:
    at: Hour
    next: Hour | None
    low: int = 0


@frozen
class Port:
    ships: FrozenMap[Captain, Ship | None] = FrozenMap()
    quays: FrozenList[Quay] = FrozenList()
    last: tuple[Captain, Berth] | None = None
    anything: Any = None


def port(*berths: int, captain: str = "Ada") -> Port:
    name = Captain(captain)
    first, *others = map(Berth, berths)
    return Port(FrozenMap({name: Ship(name, first, 90, tuple(others), Crane(first))}))


def test_nothing_is_told_apart_that_has_one_treatment_and_one_place() -> None:
    treated = {Berth: in_order, Captain: by_occurrence}
    assert canonical(port(3, 7), treated) == canonical(port(4, 5, captain="Grace"), treated)
    assert canonical(port(3, 7), treated) != canonical(port(7, 3), treated)


def test_without_a_treatment_everything_stands_for_itself() -> None:
    assert canonical(port(3, 7), {}) != canonical(port(4, 5), {})
    assert canonical(port(3, 7), {}) == canonical(port(3, 7), {})


def test_a_plain_number_is_never_treated() -> None:
    treated = {Berth: left_out, Captain: left_out}
    assert canonical(Ship(Captain("Ada"), length=3), treated) != canonical(
        Ship(Captain("Ada"), length=4), treated
    )


def test_a_sort_made_from_another_shares_its_treatment() -> None:
    one = Port(quays=FrozenList([Quay(Berth(2))]), last=(Captain("Ada"), Berth(2)))
    two = Port(quays=FrozenList([Quay(Berth(9))]), last=(Captain("Ada"), Berth(9)))
    other = Port(quays=FrozenList([Quay(Berth(9))]), last=(Captain("Ada"), Berth(8)))
    assert canonical(one, {Berth: in_order}) == canonical(two, {Berth: in_order})
    assert canonical(one, {Berth: in_order}) != canonical(other, {Berth: in_order})


def test_a_sort_is_found_in_unions_generics_pairs_keys_and_behind_any() -> None:
    ada = Captain("Ada")
    whole = Port(
        FrozenMap({ada: Ship(ada, Berth(5), crane=Crane(Berth(6)))}),
        last=(ada, Berth(7)),
        anything=(Ship(ada, Berth(8)), 8),
    )
    moved = renamed(whole, {Berth: lambda berth: berth + 10, Captain: str.upper})
    assert moved == Port(
        FrozenMap({Captain("ADA"): Ship(Captain("ADA"), Berth(15), crane=Crane(Berth(16)))}),
        last=(Captain("ADA"), Berth(17)),
        anything=(Ship(Captain("ADA"), Berth(18)), 8),
    )


def test_what_keeps_its_names_stays_the_same_object() -> None:
    whole = port(3, 7)
    assert renamed(whole, {Captain: lambda name: name}).ships["Ada"] is whole.ships["Ada"]


def test_a_treatment_of_texts_is_of_all_texts() -> None:
    one, two = Port(last=(Captain("Ada"), Berth(1))), Port(last=(Captain("Eve"), Berth(1)))
    assert canonical(one, {str: by_occurrence}) == canonical(two, {str: by_occurrence})
    assert canonical(Port(anything="Ada"), {str: by_occurrence}) == canonical(
        Port(anything="Eve"), {str: by_occurrence}
    )


def test_a_sort_for_readers_of_annotations_alone() -> None:
    assert values_of(Tide(at=7, next=9, low=9), Hour) == (7, 9)
    assert renamed(Tide(at=7, next=9, low=9), {Hour: lambda hour: hour + 1}) == Tide(8, 10, 9)
    assert renamed(Tide(at=7, next=None), {Hour: lambda hour: hour + 1}) == Tide(8, None)


@pytest.mark.parametrize(
    ("treatment", "told"),
    [
        (in_order, {0: "none", 4: 1, 6: 2, 9: 3}),
        (by_occurrence, {0: "none", 9: 1, 4: 2, 6: 3}),
        (left_out, {0: None, 4: None, 6: None, 9: None}),
        (counted_from(6), {0: "none", 4: -1, 6: 0, 9: 3}),
        (counted_from(6, zero_is_none=False), {0: -2, 4: -1, 6: 0, 9: 3}),
        (at_most(5), {0: 0, 4: 4, 6: 5, 9: 5}),
    ],
)
def test_treatments(treatment: Any, told: dict[int, Any]) -> None:
    stands_for = treatment((9, 4, 0, 6))
    assert {value: stands_for[value] for value in told} == told


def test_what_has_no_place_in_the_model_has_no_form() -> None:
    with pytest.raises(
        TypeError,
        match=(
            "list cannot be stored in a model state; use an immutable type "
            "such as a frozen attrs class, a tuple or a FrozenMap"
        ),
    ):
        canonical(Port(anything=[1]), {})


def test_a_program_may_be_begun_without_what_has_a_default() -> None:
    one, other = (begin(delete, "Pod", ObjectKey(key), None) for key in ("default/a", "default/b"))
    assert canonical(one, {}) == canonical(one, {}) != canonical(other, {})


def test_the_uids_of_a_control_plane_are_known_by_their_sort() -> None:
    plane = KUBE.start(KUBE.config())
    given = {kv.value.metadata.uid for kv in plane.store.range("")}
    assert len(given) > 3
    assert given <= set(values_of(plane, Uid))
    assert all(uid.startswith("uid-") for uid in values_of(plane, Uid) if uid)


def test_a_cluster_says_which_texts_are_names_of_what() -> None:
    plane = KUBE.start(KUBE.config())
    assert set(values_of(plane, NodeName)) - {""} == set(plane.nodes)
    assert set(values_of(plane, ProcessName)) == set(plane.processes)
    assert set(plane.pods) <= set(values_of(plane, ObjectKey))


def test_a_shared_object_has_the_form_of_its_copies() -> None:
    def ship() -> Ship:
        return Ship(Captain("Ada"), Berth(7), before=(Berth(3),), crane=Crane(Berth(9)))

    one, treatments = ship(), {Berth: in_order, str: by_occurrence}
    assert canonical((one, (one,)), treatments) == canonical((ship(), (ship(),)), treatments)
