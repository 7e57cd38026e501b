"""What a test states wins over its manifests, and a sole host has no standby."""

import pytest
from attrs import evolve

from tests.stateful.control_plane.observe import holder, scales
from tests.support.shipped_traces import shipped_traces
from wavetank import (
    ControlPlaneConfig,
    FullConfig,
    KubeConfig,
    ProfileConfig,
    RaftConfig,
    SchedulerConfig,
)
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import read_trace
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.model.digest import digest
from wavetank.stateful import FullMachine
from wavetank.stateful.context.current_test import cluster_of_trace, current_test

SOLE_HOST = ["web.yaml", "sole_host.yaml"]


def test_a_stated_default_is_the_same_value():
    assert RaftConfig().members == 3
    assert RaftConfig(members=3) == RaftConfig()
    assert digest(RaftConfig(members=3)) == digest(RaftConfig())
    assert repr(RaftConfig(members=3)) == repr(RaftConfig())


@pytest.mark.costly
@pytest.mark.parametrize(
    ("config", "hosts", "members", "api_servers"),
    [
        (FullConfig(raft=RaftConfig(pre_vote=True)), 1, 1, 1),
        (FullConfig(raft=RaftConfig(members=1)), 1, 1, 1),
        (FullConfig(raft=RaftConfig(members=3)), 0, 3, 1),
        (FullConfig(raft=RaftConfig(learners=1)), 0, 3, 1),
        (FullConfig(KubeConfig(api_servers=2)), 0, 3, 2),
        (FullConfig(KubeConfig(controller_replicas=2)), 0, 3, 1),
    ],
)
def test_nodes_are_hosts_only_if_they_agree_with_the_config(
    tank_simulation, config, hosts, members, api_servers
):
    used = tank_simulation(SOLE_HOST, machine=FullMachine, config=config).state.config
    assert len(used.kube.control_plane.hosts) == hosts
    assert (used.raft.members, used.kube.api_servers) == (members, api_servers)


def test_hosts_that_contradict_three_members_are_an_error():
    config = FullConfig(raft=RaftConfig(members=3))
    with pytest.raises(BadInput, match=r"etcd has 5 hosts, but config has RaftConfig\(members=3"):
        with_control_plane(config, ControlPlaneConfig(hosts=5))


@pytest.mark.slow
def test_manifests_keep_the_schedulers_and_bad_images_of_the_config(tank_simulation):
    schedulers = (SchedulerConfig(), SchedulerConfig((ProfileConfig("batch"),)))
    config = KubeConfig(schedulers=schedulers, bad_images=("web:broken",))
    cluster = tank_simulation("web.yaml", config=config)
    assert cluster.state.config.schedulers == schedulers
    assert cluster.kubectl.set_image("web", "web:broken")
    cluster.run_for(60)
    assert len(cluster.state.objects("Pod")) > len(cluster.state.ready_pods("web"))


@pytest.mark.costly
@pytest.mark.parametrize("process", ["scheduler", "replicaset-controller"])
def test_a_sole_host_has_no_standby(full, process):
    cluster = full(hosts=1)
    assert cluster.inject("crash_process", process)
    assert not scales(cluster, within=60)
    assert holder(cluster, process) is None
    assert cluster.inject("crash_process", f"{process}#2"), "tests of 0.6.0 crash both replicas"
    cluster.heal()
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=30)


@pytest.mark.slow
def test_a_trace_of_format_9_keeps_the_cluster_of_its_time():
    class Three(FullMachine):
        manifests = SOLE_HOST
        config = FullConfig(raft=RaftConfig(members=3))

    def config_for(trace):
        with cluster_of_trace(Three, trace):
            return current_test(Three).setup().start.config

    shipped = read_trace(shipped_traces("full-K6")[0])
    present = current_test(Three).setup().start.config
    assert config_for(evolve(shipped, config=present)).raft.members == 3
    former = evolve(
        present, kube=evolve(present.kube, crashes_stand_ins=False, precise_outages=False)
    )
    replayed = config_for(evolve(shipped, config=former))
    assert replayed.raft.members == 1
    assert not replayed.kube.crashes_stand_ins
