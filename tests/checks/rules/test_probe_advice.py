"""What a probe allows is stated, and advice fits the probes that a container has."""

import pytest

from tests.checks.small_inputs import (
    as_text,
    behaviour_annotations,
    container,
    findings,
    service,
    workload,
)
from wavetank.checks.assumed_startups import assumed_startups, describe_startups
from wavetank.checks.notes import collect_notes, format_note
from wavetank.checks.rules.rollout_traffic import check_rollout_traffic
from wavetank.checks.severities import downgrade_if_routine
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.read import read_manifests_text

HTTP = {"httpGet": {"path": "/", "port": 80}}
TCP = {"tcpSocket": {"port": 80}, "periodSeconds": 1}
HASTY = HTTP | {"initialDelaySeconds": 1, "periodSeconds": 2, "failureThreshold": 2}


def read(*objects):
    return read_manifests_text([("input.yaml", as_text(objects))])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probe", "fix"), [("liveness", "add a startupProbe"), ("startup", "set a failureThreshold")]
)
def test_limit_of_seconds_is_a_note(probe, fix):
    main = container(**{f"{probe}Probe": HASTY})
    annotations = behaviour_annotations(main="memory=1Mi")
    found = findings(workload(main, annotations=annotations))["start-limit-short"]
    assert found.weight.value == "note"
    assert f"the {probe} probe" in found.story[0]
    assert "over 3 seconds" in found.story[0]
    assert found.suggestion.startswith(fix)


@pytest.mark.parametrize(
    "manifest",
    [
        workload(container(livenessProbe=HTTP | {"failureThreshold": 2})),
        workload(container(livenessProbe=HASTY, startupProbe=HTTP)),
        workload(
            container(livenessProbe=HASTY), annotations=behaviour_annotations(main="opens_after=0")
        ),
    ],
    ids=["ten seconds", "startup probe", "declared start"],
)
def test_sufficient_limit_is_no_note(manifest):
    assert "start-limit-short" not in findings(manifest)


def test_shortened_start_up_has_its_reason():
    manifests = read(workload(container(livenessProbe=HASTY)), workload(name="plain"))
    (line,) = describe_startups(assumed_startups(manifests, all_pod_sources(manifests)))
    assert line.endswith("probe restarts a slower start: web 3 s")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fields", "behaviour", "fix"),
    [
        ({"readinessProbe": HTTP}, "stops_in=4 accepts_after_sigterm=false", "add a preStop sleep"),
        ({"readinessProbe": TCP}, "opens_after=1 serves_after=10", "use httpGet instead"),
        ({}, "opens_after=5", "add a readinessProbe"),
    ],
)
def test_only_a_missing_readiness_probe_is_advised(fields, behaviour, fix):
    annotations = behaviour_annotations(main=behaviour)
    manifests = read(workload(container(**fields), annotations=annotations, replicas=2), service())
    config, _ = build_kube_config(manifests)
    (found,) = check_rollout_traffic(manifests, config, needs_trace=lambda finding: False)
    (note,) = collect_notes([downgrade_if_routine(found, manifests)], manifests)
    for text in (found.suggestion, " ".join(format_note(note, manifests, 500))):
        assert fix in text
        assert ("add a readinessProbe" in text) == (not fields)
