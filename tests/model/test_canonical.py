"""Canonical forms of small values: what each type keeps, and what two forms may share."""

from typing import Annotated, Any, NewType

import pytest
from attrs import frozen

from wavetank.model.assembled.kube import KUBE
from wavetank.model.canonical import (
    canonicalize,
    capping_normalizer,
    distinct_values_of_type,
    ignore_values,
    number_by_occurrence,
    number_by_rank,
    offset_normalizer,
)
from wavetank.model.cluster.kubectl import delete
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import ContainerRun
from wavetank.model.program import start_program
from wavetank.model.renaming import apply_renaming
from wavetank.model.semantic_types import NodeName, ObjectKey, ProcessName, Uid
from wavetank.search.explore.fingerprints import Fingerprinter

Berth = NewType("Berth", int)
Quay = NewType("Quay", Berth)
Captain = NewType("Captain", str)


@frozen
class Crane[M]:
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


def sample_port(*berths: int, captain: str = "Ada") -> Port:
    name = Captain(captain)
    first, *others = map(Berth, berths)
    return Port(FrozenMap({name: Ship(name, first, 90, tuple(others), Crane(first))}))


def test_values_with_the_same_treatment_and_position_share_a_form() -> None:
    treated = {Berth: number_by_rank, Captain: number_by_occurrence}
    assert canonicalize(sample_port(3, 7), treated) == canonicalize(
        sample_port(4, 5, captain="Grace"), treated
    )
    assert canonicalize(sample_port(3, 7), treated) != canonicalize(sample_port(7, 3), treated)


def test_values_are_unchanged_without_a_treatment() -> None:
    assert canonicalize(sample_port(3, 7), {}) != canonicalize(sample_port(4, 5), {})
    assert canonicalize(sample_port(3, 7), {}) == canonicalize(sample_port(3, 7), {})


def test_a_plain_number_is_never_treated() -> None:
    treated = {Berth: ignore_values, Captain: ignore_values}
    assert canonicalize(Ship(Captain("Ada"), length=3), treated) != canonicalize(
        Ship(Captain("Ada"), length=4), treated
    )


def test_derived_type_inherits_the_treatment_of_its_base() -> None:
    one = Port(quays=FrozenList([Quay(Berth(2))]), last=(Captain("Ada"), Berth(2)))
    two = Port(quays=FrozenList([Quay(Berth(9))]), last=(Captain("Ada"), Berth(9)))
    other = Port(quays=FrozenList([Quay(Berth(9))]), last=(Captain("Ada"), Berth(8)))
    assert canonicalize(one, {Berth: number_by_rank}) == canonicalize(two, {Berth: number_by_rank})
    assert canonicalize(one, {Berth: number_by_rank}) != canonicalize(
        other, {Berth: number_by_rank}
    )


def test_type_is_found_in_unions_generics_tuples_keys_and_any() -> None:
    ada = Captain("Ada")
    whole = Port(
        FrozenMap({ada: Ship(ada, Berth(5), crane=Crane(Berth(6)))}),
        last=(ada, Berth(7)),
        anything=(Ship(ada, Berth(8)), 8),
    )
    moved = apply_renaming(whole, {Berth: lambda berth: berth + 10, Captain: str.upper})
    assert moved == Port(
        FrozenMap({Captain("ADA"): Ship(Captain("ADA"), Berth(15), crane=Crane(Berth(16)))}),
        last=(Captain("ADA"), Berth(17)),
        anything=(Ship(Captain("ADA"), Berth(18)), 8),
    )


def test_identity_renaming_returns_the_same_object() -> None:
    whole = sample_port(3, 7)
    assert apply_renaming(whole, {Captain: lambda name: name}).ships["Ada"] is whole.ships["Ada"]


def test_str_treatment_applies_to_all_strings() -> None:
    one, two = Port(last=(Captain("Ada"), Berth(1))), Port(last=(Captain("Eve"), Berth(1)))
    assert canonicalize(one, {str: number_by_occurrence}) == canonicalize(
        two, {str: number_by_occurrence}
    )
    assert canonicalize(Port(anything="Ada"), {str: number_by_occurrence}) == canonicalize(
        Port(anything="Eve"), {str: number_by_occurrence}
    )


def test_annotation_only_type_is_renamed() -> None:
    assert distinct_values_of_type(Tide(at=7, next=9, low=9), Hour) == (7, 9)
    assert apply_renaming(Tide(at=7, next=9, low=9), {Hour: lambda hour: hour + 1}) == Tide(
        8, 10, 9
    )
    assert apply_renaming(Tide(at=7, next=None), {Hour: lambda hour: hour + 1}) == Tide(8, None)


@pytest.mark.parametrize(
    ("treatment", "expected"),
    [
        (number_by_rank, {0: "none", 4: 1, 6: 2, 9: 3}),
        (number_by_occurrence, {0: "none", 9: 1, 4: 2, 6: 3}),
        (ignore_values, {0: None, 4: None, 6: None, 9: None}),
        (offset_normalizer(6), {0: "none", 4: -1, 6: 0, 9: 3}),
        (offset_normalizer(6, zero_is_none=False), {0: -2, 4: -1, 6: 0, 9: 3}),
        (capping_normalizer(5), {0: 0, 4: 4, 6: 5, 9: 5}),
    ],
)
def test_treatments_map_values_to_canonical_values(
    treatment: Any, expected: dict[int, Any]
) -> None:
    stands_for = treatment((9, 4, 0, 6))
    assert {value: stands_for[value] for value in expected} == expected


def test_mutable_value_has_no_canonical_form() -> None:
    with pytest.raises(
        TypeError,
        match=(
            "list cannot be stored in a model state; use an immutable type "
            "such as a frozen attrs class, a tuple or a FrozenMap"
        ),
    ):
        canonicalize(Port(anything=[1]), {})


def test_program_with_omitted_default_argument_has_a_canonical_form() -> None:
    one, other = (
        start_program(delete, "Pod", ObjectKey(key), None) for key in ("default/a", "default/b")
    )
    assert canonicalize(one, {}) == canonicalize(one, {}) != canonicalize(other, {})


def test_cluster_uids_are_found_by_their_type() -> None:
    plane = KUBE.start(KUBE.config())
    given = {kv.value.metadata.uid for kv in plane.store.range("")}
    assert len(given) > 3
    assert given <= set(distinct_values_of_type(plane, Uid))
    assert all(uid.startswith("uid-") for uid in distinct_values_of_type(plane, Uid) if uid)


def test_object_keys_are_found_by_their_type() -> None:
    plane = KUBE.start(KUBE.config())
    assert set(distinct_values_of_type(plane, NodeName)) - {""} == set(plane.nodes)
    assert set(distinct_values_of_type(plane, ProcessName)) == set(plane.processes)
    assert set(plane.pods) <= set(distinct_values_of_type(plane, ObjectKey))


def test_a_shared_object_has_the_form_of_its_copies() -> None:
    def ship() -> Ship:
        return Ship(Captain("Ada"), Berth(7), before=(Berth(3),), crane=Crane(Berth(9)))

    one, treatments = ship(), {Berth: number_by_rank, str: number_by_occurrence}
    assert canonicalize((one, (one,)), treatments) == canonicalize((ship(), (ship(),)), treatments)


@pytest.mark.parametrize("fields", [{"image": "a"}, {"mounted_at_start": FrozenMap({"a": 1})}])
def test_no_search_merges_containers_that_only_their_digests_confuse(fields):
    one = ContainerRun("app", "main")
    other = ContainerRun("app", "main", **fields)
    assert one != other
    assert Fingerprinter()(one) != Fingerprinter()(other)
    assert canonicalize(one, {}) != canonicalize(other, {})
