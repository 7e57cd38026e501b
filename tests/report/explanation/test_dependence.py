"""A problem of the cluster is a cause only if it has affected what the failed check has read."""

import pytest

from tests.report.explanation.scenarios import explain, resource, start, workload
from wavetank import ControlPlaneConfig, writes_succeed
from wavetank.core.output.brief import briefly
from wavetank.plugin.simulations import traces_of_failure
from wavetank.stateful import FullMachine

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_starts", "no_digests")]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def hosts(tank_simulation):
    plane = ControlPlaneConfig(hosts=3, lease_duration=60, renew_deadline=40)
    return tank_simulation(machine=FullMachine, control_plane=plane, check_model=False)


def sections_of(request, caught, form=list):
    (trace,) = traces_of_failure(request.node, caught.value)
    return {each.title: "\n".join(form(each.lines)) for each in trace.explanation}


def assert_only_circumstance(found, text):
    assert not found.lines() and any(text in each.text for each in found.circumstances)


@pytest.mark.costly
def test_a_failover_explains_only_what_it_has_changed(hosts, request):
    assert hosts.inject("crash_host", "cp1")
    hosts.run_for(15)
    with pytest.raises(AssertionError) as caught:
        assert len(hosts.state.ready_endpoints("web")) == 2
    sections = sections_of(request, caught)
    assert list(sections) == ["Meanwhile"]
    assert "cp1 has no power" in sections["Meanwhile"] and "remedy" not in sections["Meanwhile"]

    def leases(state):
        return len(state.objects("Lease"))

    def replicas(state):
        return state.get("Deployment", "web").status.ready_replicas

    def labels(state):
        return state.pods_of("web")[0].metadata.labels

    assert_only_circumstance(explain(hosts, leases), "no replica holds the Lease")
    assert_only_circumstance(explain(hosts, replicas), "no replica holds the Lease")
    with pytest.raises(AssertionError) as caught:
        assert hosts.state.leader() == 1
    election = sections_of(request, caught)["Cause"]
    assert "etcd elected member 2" in election and "Lease" not in election
    assert hosts.kubectl.set_image("web", "web:2")
    assert "no replica holds the Lease" in "\n".join(explain(hosts, replicas).lines())
    assert_only_circumstance(explain(hosts, labels), "no replica holds the Lease")


def test_a_count_of_pods_that_were_not_all_examined_is_a_lower_bound(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1))
    assert all(cluster.kubectl.cordon(e.metadata.name) for e in cluster.state.objects("Node"))
    assert cluster.kubectl.scale("web", 24)
    cluster.run_for(1)
    found = explain(cluster, lambda state: state.ready_pods("web"))
    assert "likewise at least 19 other pods" in found.lines()[1]


def test_a_dead_node_does_not_explain_what_a_template_prescribes(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2))
    assert cluster.inject("crash_node", "n1")
    cluster.run_for(70)

    def image(state):
        return state.ready_pods("web")[0].spec.containers[0].image

    def strategy(state):
        return state.get("Deployment", "web").spec.strategy

    def nodes(state):
        return {pod.spec.node_name for pod in state.ready_pods("web")}

    assert_only_circumstance(explain(cluster, image), "node n1")
    assert_only_circumstance(explain(cluster, strategy), "node n1")
    assert "node n1" in explain(cluster, nodes).causes[0].text


@pytest.mark.costly
def test_a_cause_has_each_fault_once_and_no_server_that_never_ran(hosts, request):
    hosts.claim(writes_succeed(within=3))
    assert hosts.etcdctl.member_remove(3) and hosts.hosts.add("cp4")
    with pytest.raises(AssertionError) as caught:
        hosts.inject("crash_host", "cp1")
        hosts.run_for(10)
    cause = sections_of(request, caught)["Cause"]
    assert "triggered by: a user removes etcd member 3; host cp1 loses power" in cause
    brief = sections_of(request, caught, briefly)["Cause"]
    assert brief.count("cp1") == brief.count("member 3") == 1
    assert "api-4" not in cause + str(caught.value)


def test_stale_data_is_named(tank_simulation):
    secret = resource("v1", "Secret", "tls", stringData={"crt": "first"})
    web = workload("web", 1, {"envFrom": [{"secretRef": {"name": "tls"}}]})
    cluster = start(tank_simulation, web, secret)
    assert cluster.kubectl.patch("secret/tls", {"stringData": {"crt": "second"}})
    found = explain(cluster, lambda state: state.stale_containers("Secret", name="tls"))
    assert found.headline == "a change of Secret tls has not reached 1 container"


def test_the_pods_of_a_deleted_workload_are_not_counted_as_none(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1))
    assert cluster.kubectl.delete("deployment/web")
    found = explain(cluster, lambda state: state.objects("Pod"))
    assert cluster.state.objects("Pod") and found.headline == "Deployment web does not exist"
