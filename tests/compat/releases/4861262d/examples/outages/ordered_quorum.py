"""A cluster of three cannot restart.

After all members of a clustered application had stopped, the first one waited for its peers before
it became ready. The StatefulSet waited for that pod to be ready before it created the peers. The
policy is immutable, so the fix needs a new StatefulSet.

Source: https://github.com/helm/charts/issues/8783
"""


def test_the_members_return_after_a_full_stop(tank_simulation):
    cluster = tank_simulation("ordered_quorum.yaml", quorums={"queue": 2})
    for pod in cluster.state.pods_of("queue"):
        cluster.kubectl.delete(pod)
    cluster.run_for(600)
    assert len(cluster.state.serving_pods("queue")) == 3
