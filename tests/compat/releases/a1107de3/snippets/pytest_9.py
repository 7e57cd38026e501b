# test_rotation.py
LOGIN = "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {PASSWORD: %s}}"
READER = {"name": "web", "envFrom": [{"secretRef": {"name": "login"}}]}


def test_a_rotation_needs_a_restart(tank_simulation):
    cluster = tank_simulation("k8s/")
    kubectl = cluster.kubectl
    kubectl.apply(LOGIN % "old-example")
    kubectl.patch("deployment/web", {"spec": {"template": {"spec": {"containers": [READER]}}}})
    assert cluster.converge()

    kubectl.apply(LOGIN % "new-example")
    assert cluster.state.stale_containers("Secret", "login")
    kubectl.rollout_restart("web")
    assert cluster.converge()
    assert not cluster.state.stale_containers("Secret", "login")
