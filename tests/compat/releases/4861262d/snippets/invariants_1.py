# availability.py
from wavetank import ControlPlane, always


@always("kube")
def web_has_a_ready_endpoint(cluster: ControlPlane):
    """The Service web can always serve a request."""
    assert cluster.ready_endpoints("web"), "Service web has no ready endpoints"
