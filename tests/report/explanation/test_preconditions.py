"""A cause names the earlier disturbances that it needs, also in a run that is not shrunk."""

import pytest

from tests.report.explanation.scenarios import (
    explain,
    node,
    requests,
    resource,
    serving,
    start,
    workload,
)
from wavetank.model.cluster.failures import CrashNode
from wavetank.report.explanation.explanation import Explanation

NODES = node("n1"), node("n2")
TAINT = {"spec": {"taints": [{"key": "dedicated", "effect": "NoSchedule"}]}}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def nodes_of_web(cluster):
    """Return the node of its pod, and the other one."""
    own = cluster.state.pods_of("web")[0].spec.node_name
    return own, "n2" if own == "n1" else "n1"


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*had no pods to disturb")
@pytest.mark.parametrize(
    "close",
    [
        lambda cluster, name: cluster.kubectl.cordon(name),
        lambda cluster, name: cluster.kubectl.patch(f"node/{name}", TAINT),
        lambda cluster, name: cluster.inject("crash_node", name),
    ],
    ids=["cordon", "taint", "crash"],
)
def test_a_pending_pod_names_what_closed_the_other_node(tank_simulation, close):
    cluster = start(tank_simulation, *NODES, workload("web", 1))
    own, other = nodes_of_web(cluster)
    close(cluster, other)
    cluster.run_for(70)
    cluster.kubectl.drain(own)
    cluster.run_for(10)
    trigger = explain(cluster, serving).lines()[-1]
    assert trigger.startswith("triggered by: ") and other in trigger and own not in trigger


@pytest.mark.slow
def test_a_missing_secret_names_its_deletion(tank_simulation):
    web = workload("web", 1, {"envFrom": [{"secretRef": {"name": "login"}}]})
    cluster = start(tank_simulation, *NODES, web, resource("v1", "Secret", "login"))
    cluster.kubectl.delete("secret/login")
    cluster.kubectl.drain(nodes_of_web(cluster)[0])
    cluster.run_for(10)
    assert "triggered by: a user deletes Secret default/login" in explain(cluster, serving).lines()


@pytest.mark.slow
def test_a_pod_on_a_lost_node_holds_no_capacity(tank_simulation):
    large = requests(cpu="1200m")
    cluster = start(tank_simulation, *NODES, workload("web", 1, large), workload("zoo", 1, large))
    cluster.inject("crash_node", nodes_of_web(cluster)[0])
    cluster.run_for(400)
    (holder,) = [each for each in explain(cluster, serving).lines() if " holds " in each]
    assert holder == "Deployment zoo holds the most cpu: 1200m of the nodes' 2, in 1 pod"


def test_a_disturbance_that_is_needed_twice_is_counted():
    crash = CrashNode("n1")
    _, trigger = Explanation("down").lines([[crash], [crash]])
    assert trigger == "triggered by: node n1 loses power, 2 times"


def test_one_of_several_operations_of_a_rule_is_not_blamed_without_an_effect():
    group = [CrashNode("n1"), CrashNode("n2")]
    assert Explanation("down").lines([group]) == ("down",)
    effects = {group[1]: "n2 was needed"}
    assert Explanation("down").lines([group], effects.get) == ("down", "n2 was needed")
