"""The timeouts of a control plane: from a dump, with jitter, and in the summary of a pass."""

import pytest
from attrs import evolve

from tests.stateful.control_plane.observe import holder, seconds_until
from wavetank import BadInput, ControlPlaneConfig, FullConfig, KubeConfig
from wavetank.core.files.input_warnings import listen_for_warnings
from wavetank.core.variants.control_plane import describe_control_plane, with_control_plane
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.frozen_map import FrozenMap
from wavetank.stateful import FullMachine, controllers_reconcile
from wavetank.stateful.options.setup import load_machine_setup

MANAGER = "kube-controller-manager"


def static_pod(component, *flags, node="n1"):
    container = Container("main", "image:1", rest=FrozenMap({"command": (component, *flags)}))
    return Pod(ObjectMeta(component, "kube-system"), PodSpec((container,), node_name=node))


def configured(*pods, trace_format=11, **options):
    config = FullConfig(evolve(KubeConfig(), static_pods=pods))
    topology = ControlPlaneConfig(hosts=3, **options)
    return with_control_plane(config, topology, trace_format=trace_format)


@pytest.mark.parametrize(
    ("pod", "option", "seconds"),
    [
        (static_pod(MANAGER, "--leader-elect-lease-duration=2m17s"), "lease_duration", 137),
        (static_pod("kube-scheduler", "--leader-elect-retry-period", "4s"), "retry_period", 4),
        (static_pod(MANAGER, "exec x --leader-elect-renew-deadline='12s'"), "renew_deadline", 12),
        (static_pod("kube-apiserver", "--request-timeout=1m30s"), "request_timeout", 90),
        (static_pod("kube-apiserver", "--request-timeout=.5h"), "request_timeout", 1800),
        (static_pod("etcd", "--election-timeout=2500"), "election_timeout", 3),
        (static_pod("kube-vip", "--leader-elect-lease-duration=60s"), "lease_duration", 15),
    ],
)
def test_a_timeout_comes_from_the_flags_of_a_static_pod(pod, option, seconds):
    assert getattr(configured(pod).kube.control_plane, option) == seconds


def test_the_longest_value_counts_and_a_pod_without_the_flag_has_the_default():
    short = static_pod(MANAGER, "--leader-elect-lease-duration=12s")
    assert configured(short).kube.control_plane.lease_duration == 12
    both = configured(short, static_pod("kube-scheduler"))
    assert both.kube.control_plane.lease_duration == 15


def test_a_stated_default_and_an_old_trace_outrank_the_dump():
    pod = static_pod(MANAGER, "--leader-elect-lease-duration=60s")
    assert configured(pod, lease_duration=15).kube.control_plane.lease_duration == 15
    assert configured(pod, trace_format=10).kube.control_plane.lease_duration == 15


def test_a_flag_that_is_no_duration_is_a_warning():
    warnings = []
    with listen_for_warnings(warnings.append):
        config = configured(static_pod(MANAGER, "--leader-elect-lease-duration=$(LEASE)"))
    assert config.kube.control_plane.lease_duration == 15
    assert "=$(LEASE) is not a duration, so 15 s is assumed" in warnings[0]


def test_a_dump_that_contradicts_a_stated_timeout_is_an_error():
    pod = static_pod(MANAGER, "--leader-elect-renew-deadline=40s")
    with pytest.raises(BadInput, match=r"renew_deadline=40.* from the dump's pods: lease_duration"):
        configured(pod, lease_duration=20)


def test_a_pass_states_the_timeouts():
    flags = ("--leader-elect-lease-duration=60s", "--node-monitor-grace-period=20s")
    notes = "\n".join(describe_control_plane(configured(static_pod(MANAGER, *flags))))
    assert "lease_duration 60 s, renew_deadline 10 s, retry_period 2 s without jitter" in notes
    assert "node-monitor-grace-period 20 s" in notes


@pytest.mark.costly
@pytest.mark.parametrize(("lease", "renew", "retry"), [(15, 10, 2), (137, 107, 26)])
def test_late_standbys_reach_the_bound_of_client_go(full, lease, renew, retry):
    cluster = full(
        lease_duration=lease, renew_deadline=renew, retry_period=retry, late_standbys=True
    )
    cluster.run_for(5)
    assert cluster.inject("crash_host", "cp1")
    seconds = seconds_until(cluster, lambda _: holder(cluster) not in (None, "cp1"))
    bound = lease + 2 * 2.2 * retry
    assert bound - 3 <= seconds <= bound


@pytest.mark.slow
@pytest.mark.parametrize(("stated", "is_late"), [(None, True), (False, False)])
def test_a_search_has_late_standbys_unless_it_states_otherwise(stated, is_late):
    class Takeover(FullMachine):
        control_plane = ControlPlaneConfig(hosts=3, late_standbys=stated)
        resumes = controllers_reconcile(within=30)

    assert load_machine_setup(Takeover).start.config.kube.control_plane.late_standbys is is_late


def test_a_cluster_without_failover_has_the_dumps_grace_period():
    pod = static_pod(MANAGER, "--node-monitor-grace-period=5m")
    config = with_control_plane(KubeConfig(static_pods=(pod,)))
    assert config.control_plane is None
    assert config.flags["node-monitor-grace-period"] == 300
