"""What is set aside for a pod: one arithmetic for scheduler and kubelet."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.invariants.feasibility import problem
from wavetank.model.api.pod import Container, PodSpec, ResourceRequirements
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.frozen_map import FrozenMap


def asking(cpu: int, restart_policy: str = "") -> Container:
    asked = ResourceRequirements(FrozenMap({"cpu": cpu}))
    return Container(image="x:1", resources=asked, restart_policy=restart_policy)


SIDECAR = "Always"


@pytest.mark.parametrize(
    ("spec", "cpu"),
    [
        (PodSpec((asking(100),)), 100),
        (PodSpec((asking(100), asking(50))), 150),
        (PodSpec((asking(100),), init_containers=(asking(70),)), 100),
        (PodSpec((asking(100),), init_containers=(asking(300),)), 300),
        (PodSpec((asking(100),), init_containers=(asking(30, SIDECAR),)), 130),
        (PodSpec((asking(100),), init_containers=(asking(30, SIDECAR), asking(300))), 330),
        (PodSpec((asking(100),), init_containers=(asking(300), asking(30, SIDECAR))), 300),
        (PodSpec((asking(100),), resources=ResourceRequirements(FrozenMap({"cpu": 500}))), 500),
        (PodSpec((asking(100),), overhead=FrozenMap({"cpu": 5})), 105),
    ],
)
def test_what_a_pod_requests(spec: PodSpec, cpu: int) -> None:
    assert dict(requests_of(spec)) == {"cpu": cpu}


CONTAINERS = st.lists(
    st.builds(asking, st.integers(0, 9), st.sampled_from(["", SIDECAR])), max_size=3
).map(tuple)


@given(CONTAINERS, CONTAINERS, st.none() | st.integers(0, 9), st.integers(0, 9))
def test_the_independent_checker_counts_the_same(
    containers: tuple[Container, ...],
    init: tuple[Container, ...],
    whole: int | None,
    overhead: int,
) -> None:
    spec = PodSpec(
        containers,
        init_containers=init,
        resources=None if whole is None else ResourceRequirements(FrozenMap({"cpu": whole})),
        overhead=FrozenMap({"cpu": overhead}),
    )
    ours = {name: n for name, n in requests_of(spec).items() if n}
    theirs = {name: n for name, n in problem.requests_of(spec).items() if n and name != "pods"}
    assert ours == theirs
