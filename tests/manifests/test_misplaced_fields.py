"""The error for a field in the wrong place says where it belongs."""

import pytest

from tests.checks.small_inputs import as_text, container, job, workload
from wavetank.core.errors import BadInput
from wavetank.manifests.read import read_manifests_text

CONTAINERS = "spec.template.spec.containers[]"


def hint(obj):
    with pytest.raises(BadInput) as error:
        read_manifests_text([("a.yaml", as_text([obj]))])
    return str(error.value).partition("unknown field")[2]


@pytest.mark.parametrize(
    ("obj", "place"),
    [
        (job(pod={"backoffLimit": 3}), "Job's spec"),
        (job(cron={"backoffLimit": 3}), "CronJob's spec.jobTemplate.spec"),
        (workload(nodeSelector={"a": "b"}), "Deployment's spec.template.spec"),
        (workload(container(volumes=[{"name": "a"}])), "Deployment's spec.template.spec"),
        (workload(container(limits={"cpu": 1})), f"Deployment's {CONTAINERS}.resources"),
        (workload(pod={"env": []}), f"Deployment's {CONTAINERS} or "),
        (
            workload(container(securityContext={"fsGroup": 1})),
            "Deployment's spec.template.spec.securityContext",
        ),
    ],
)
def test_the_nearest_place_is_named(obj, place):
    found = hint(obj).removeprefix("; it belongs in the ")
    assert found == place or found == f"{place}spec.template.spec.initContainers[]"


def test_a_likely_misspelling_comes_first():
    found = hint(workload(container(envFrom=[{"configMap": {"name": "a"}}])))
    assert found.startswith("; did you mean 'configMapRef'? If not, it belongs in ")


@pytest.mark.parametrize(
    "obj",
    [
        workload(container(ports=[{"port": 80}])),
        job(pod={"backoffLimit": "often"}),
        workload(readyReplicas=1),
    ],
    ids=["ambiguous", "another type", "status"],
)
def test_no_place_is_guessed(obj):
    assert "belongs" not in hint(obj)
