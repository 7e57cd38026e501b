"""What is set aside for a pod: one arithmetic for scheduler and kubelet."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.invariants.feasibility import problem
from wavetank.model.api.pod import Container, PodSpec, ResourceRequirements
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.frozen_map import FrozenMap


def container_requesting(cpu: int, restart_policy: str = "") -> Container:
    asked = ResourceRequirements(FrozenMap({"cpu": cpu}))
    return Container(image="x:1", resources=asked, restart_policy=restart_policy)


SIDECAR = "Always"


@pytest.mark.parametrize(
    ("spec", "cpu"),
    [
        (PodSpec((container_requesting(100),)), 100),
        (PodSpec((container_requesting(100), container_requesting(50))), 150),
        (PodSpec((container_requesting(100),), init_containers=(container_requesting(70),)), 100),
        (PodSpec((container_requesting(100),), init_containers=(container_requesting(300),)), 300),
        (
            PodSpec(
                (container_requesting(100),), init_containers=(container_requesting(30, SIDECAR),)
            ),
            130,
        ),
        (
            PodSpec(
                (container_requesting(100),),
                init_containers=(container_requesting(30, SIDECAR), container_requesting(300)),
            ),
            330,
        ),
        (
            PodSpec(
                (container_requesting(100),),
                init_containers=(container_requesting(300), container_requesting(30, SIDECAR)),
            ),
            300,
        ),
        (
            PodSpec(
                (container_requesting(100),),
                resources=ResourceRequirements(FrozenMap({"cpu": 500})),
            ),
            500,
        ),
        (PodSpec((container_requesting(100),), overhead=FrozenMap({"cpu": 5})), 105),
    ],
)
def test_effective_pod_requests(spec: PodSpec, cpu: int) -> None:
    assert dict(effective_requests(spec)) == {"cpu": cpu}


CONTAINERS = st.lists(
    st.builds(container_requesting, st.integers(0, 9), st.sampled_from(["", SIDECAR])), max_size=3
).map(tuple)


@pytest.mark.costly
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
    ours = {name: n for name, n in effective_requests(spec).items() if n}
    theirs = {
        name: n for name, n in problem.effective_requests(spec).items() if n and name != "pods"
    }
    assert ours == theirs
