# test_plain.py
def test_a_pod_leaves_a_crashed_node(tank_simulation):
    cluster = tank_simulation("k8s/")
    node = cluster.state.ready_pods("web")[0].spec.node_name
    cluster.inject("crash_node", node)
    cluster.run_for(6 * 60)
    assert len(cluster.state.serving_pods("web")) == 2

    cluster.heal()
    assert cluster.run_until(lambda state: not state.pods_on_node(node), within=60)
