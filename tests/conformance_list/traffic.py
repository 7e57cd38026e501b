"""Single requests and DNS lookups, in the ``network`` model."""

from tests.conformance_list.objects import NODES, manifest, pod, service
from wavetank import NETWORK, AskFromOutside, CallService
from wavetank.stateful import NetworkMachine

CHOICES = range(3)
"""The outcomes of kube-proxy's random choice of a backend."""


def start_network(start, *objects, **options):
    """Start a cluster with a pod ``client``. ``CallService`` needs a policy and a Service."""
    allow_all = {"podSelector": {}, "ingress": [{}]}
    return start(
        manifest("NetworkPolicy", "allow-all", "networking.k8s.io/v1", spec=allow_all),
        pod("client", app="client"),
        service("client", selector={"app": "client"}),
        *objects,
        machine=NetworkMachine,
        **options,
    )


def send(cluster, action):
    """Send a request once the proxies are up to date, and return its observation."""
    cluster.run_for(1)
    before = cluster.state
    assert cluster.take(action), f"{action} is not possible"
    return NETWORK.step(before, action).observed[-1]


def resolve(cluster, name):
    """Return the key of the Service that a name resolves to for the client, or ""."""
    return send(cluster, CallService("default/client", name)).service


def responders(cluster, target):
    """Return the pods that answer the client's calls, with None for a call that fails."""
    return _responders(cluster, (CallService("default/client", target, n) for n in CHOICES))


def node_port_responders(cluster, target, nodes=NODES):
    """Return the pods that answer at the node port of a target such as ``web.default:80``."""
    return _responders(cluster, (AskFromOutside(at, target, n) for at in nodes for n in CHOICES))


def _responders(cluster, requests):
    outcomes = (send(cluster, each).outcome for each in requests)
    return {o.pod.removeprefix("default/") if o.fate == "answered" else None for o in outcomes}
