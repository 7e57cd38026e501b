"""Containers take ``shutdown_seconds`` to exit, so clients can see a pod terminate."""

import pytest
from attrs import evolve

from tests.programs.serve.api_client import Client, pod_spec
from wavetank.core.errors import BadInput
from wavetank.programs.serve import serving
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.controller_selection import with_controllers


def client_with_deleted_pod(seconds=3, controllers="*", **spec):
    config = with_controllers(empty_cluster_config(), controllers)
    client = Client(evolve(config, shutdown_seconds=seconds))
    client.create("pods", "web", spec=pod_spec(**spec))
    client.send("DELETE", "pods/web")
    return client


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seconds", "spec", "lifetime"),
    [
        (0, {}, 0),
        (3, {}, 3),
        (20, {"terminationGracePeriodSeconds": 5}, 5),
        (3, {"terminationGracePeriodSeconds": 0}, 0),
    ],
)
def test_a_pod_goes_when_it_exits_or_its_grace_period_ends(seconds, spec, lifetime):
    client = client_with_deleted_pod(seconds, **spec)
    deleted_at = client.session.now
    while client.names("pods"):
        assert "deletionTimestamp" in client.get("pods/web")["metadata"]
        client.session.until_due()
    assert client.session.now - deleted_at == lifetime
    client.assert_no_violation()


@pytest.mark.slow
def test_a_session_that_ends_during_a_termination_recovers():
    client = client_with_deleted_pod()
    assert client.session.waits and client.session.timer_delays()[0] == 3
    client.assert_no_violation()


@pytest.mark.parametrize(("spec", "left"), [({}, []), ({"nodeName": "n1"}, ["web"])])
def test_without_a_kubelet_only_an_unscheduled_pod_goes_as_in_envtest(spec, left):
    client = client_with_deleted_pod(controllers="none", **spec)
    client.session.pass_time(60)
    assert client.names("pods") == left


@pytest.mark.parametrize(
    ("options", "seconds"),
    [
        ({"time": "manual"}, 0),
        ({"time": "1"}, 3),
        ({"time": "manual", "shutdown_seconds": 7}, 7),
        ({"time": "1", "config": empty_cluster_config()}, 0),
    ],
)
def test_only_a_running_clock_makes_termination_take_time_by_default(options, seconds):
    with serving(controllers="none", **options) as cluster:
        assert cluster._door.session.plane.config.shutdown_seconds == seconds


def test_a_negative_duration_is_rejected():
    with pytest.raises(BadInput, match="expected 0 or more"), serving(shutdown_seconds=-1):
        pass
