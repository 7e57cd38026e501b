from wavetank.serve import serving

with serving(time="quiet") as cluster:  # or serving("k8s/", ...), with your manifests
    print(cluster.url, cluster.kubeconfig, cluster.environment)
    cluster.pass_time(600)
    assert not cluster.broken


def test_my_operator(tank_cluster):
    assert tank_cluster.url  # the test fails when an invariant is broken
