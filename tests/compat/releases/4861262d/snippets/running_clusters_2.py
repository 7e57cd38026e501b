# test_restart.py
def test_db_does_not_recover_from_a_full_restart(tank_simulation):
    cluster = tank_simulation("k8s/db.yaml", quorums={"db": 2})
    for pod in cluster.state.pods_of("db"):
        cluster.kubectl.delete(pod)
    cluster.run_for(600)
    assert not cluster.state.serving_pods("db")
