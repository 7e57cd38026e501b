# checks.py
from wavetank import always


@always("kube")
def two_pods_are_ready(cluster):
    assert len(cluster.ready_pods("web")) >= 2
