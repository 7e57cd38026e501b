"""Example scheduler plugin: `web` pods avoid zone-c, and wait at Permit until there are two.

wavetank hunt --model kube --with examples/own_plugin.py
"""

from wavetank import NodeInfo, Plugin, Pod, Refusal, Snapshot, Wait, add_plugin


def off_zone_c(pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Refusal | None:
    zone = info.node.metadata.labels.get("topology.kubernetes.io/zone")
    is_web = pod.metadata.labels.get("app") == "web"
    return Refusal(("node(s) were in zone-c",)) if is_web and zone == "zone-c" else None


def not_alone(pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Wait | None:
    apps = [each.metadata.labels.get("app") for node in snapshot.nodes for each in node.pods]
    return Wait(30) if pod.metadata.labels.get("app") == "web" and apps.count("web") < 2 else None


add_plugin(Plugin("Pairs", filter=off_zone_c, permit=not_alone))
