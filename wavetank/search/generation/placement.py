"""Generated placement rules: the features of a pod that the scheduler acts on.

A rule is a named fragment of a pod spec. The tables group them by scheduler plugin. They refer to
the labels, taints and resources of the node traits in ``nodes.py``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeAlias

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import Draft, Manifest, merged
from wavetank.search.generation.nodes import GPU, HOSTNAME, ZONE

Rules: TypeAlias = Mapping[str, Manifest]

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def expression(key: str, operator: str, *values: str) -> Manifest:
    """Return a selector or a node selector term that has one expression."""
    return {"matchExpressions": [{"key": key, "operator": operator, "values": values or None}]}


def _container(name: str, cpu: str, **fields: Any) -> Manifest:
    return {"name": name, "image": "web:1", "resources": {"requests": {"cpu": cpu}}, **fields}


def _main(**fields: Any) -> Manifest:
    """Return a fragment for the container ``web``, which stands for the pod's first container."""
    return {"containers": [{"name": "web", **fields}]}


def _port(number: int = 80, **fields: str) -> list[Manifest]:
    return [{"containerPort": number, "hostPort": number, **fields}]


def _node_terms(*terms: Manifest) -> Manifest:
    return {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": list(terms)}}}}


def _node_preferences(*weighted: tuple[int, Manifest]) -> Manifest:
    terms = [{"weight": weight, "preference": term} for weight, term in weighted]
    return {"affinity": {"nodeAffinity": {PREFERRED: terms}}}


def _tolerates(**toleration: str) -> Manifest:
    return {"tolerations": [toleration]}


_SIDECAR = _container("sidecar", "500m", restartPolicy="Always")

RESOURCE_RULES: Rules = {
    "memory": _main(resources={"requests": {"memory": "3Gi"}}),
    "gpu": _main(resources={"requests": {GPU: "1"}, "limits": {GPU: "1"}}),
    "disk": _main(resources={"requests": {"ephemeral-storage": "1Gi"}}),
    "two containers": {"containers": [_container("second", "500m")]},
    "init": {"initContainers": [_container("init", "1500m")]},
    "sidecar": {"initContainers": [_SIDECAR]},
    "sidecar, init": {"initContainers": [_SIDECAR, _container("init", "1500m")]},
    "init, sidecar": {"initContainers": [_container("init", "1500m"), _SIDECAR]},
    "overhead": {"overhead": {"cpu": "500m"}},
    "pod-level": {"resources": {"requests": {"cpu": "2"}}},
}

PORT_RULES: Rules = {
    "port": _main(ports=_port()),
    "other port": _main(ports=_port(81)),
    "container port": _main(ports=[{"containerPort": 80}]),
    "udp port": _main(ports=_port(protocol="UDP")),
    "port on ip 1": _main(ports=_port(hostIP="10.0.0.1")),
    "port on ip 2": _main(ports=_port(hostIP="10.0.0.2")),
    "port on all ips": _main(ports=_port(hostIP="0.0.0.0")),
    "sidecar port": {"initContainers": [_SIDECAR | {"ports": _port()}]},
    "init port": {"initContainers": [_container("init", "100m", ports=_port())]},
}

_NOT_N1 = {"matchFields": [{"key": "metadata.name", "operator": "NotIn", "values": ["n1"]}]}

NODE_RULES: Rules = {
    "pool": {"nodeSelector": {"pool": "web"}},
    "on n1": {"nodeSelector": {HOSTNAME: "n1"}},
    "on n2": {"nodeSelector": {HOSTNAME: "n2"}},
    "zone a": _node_terms(expression(ZONE, "In", "zone-a")),
    "not zone a": _node_terms(expression(ZONE, "NotIn", "zone-a")),
    "any pool": _node_terms(expression("pool", "Exists")),
    "no pool": _node_terms(expression("pool", "DoesNotExist")),
    "rank above 1": _node_terms(expression("rank", "Gt", "1")),
    "rank below 2": _node_terms(expression("rank", "Lt", "2")),
    "not n1": _node_terms(_NOT_N1),
    "pool or not n1": _node_terms(expression("pool", "Exists"), _NOT_N1),
    "pool and not n1": _node_terms(expression("pool", "Exists") | _NOT_N1),
    "empty term": _node_terms({}),
}

TOLERATION_RULES: Rules = {
    "tolerates": _tolerates(key="dedicated", value="web", effect="NoSchedule"),
    "tolerates key": _tolerates(key="dedicated", operator="Exists"),
    "tolerates other value": _tolerates(key="dedicated", value="db"),
    "tolerates NoExecute": _tolerates(key="dedicated", operator="Exists", effect="NoExecute"),
    "tolerates cordon": _tolerates(key="node.kubernetes.io/unschedulable", operator="Exists"),
    "tolerates all": _tolerates(operator="Exists"),
}

QUEUE_RULES: Rules = {
    "gated": {"schedulingGates": [{"name": "example.com/gate"}]},
    "other scheduler": {"schedulerName": "other"},
    "lingers": _main(lifecycle={"preStop": {"sleep": {"seconds": 5}}}),
    "never restarts": {"restartPolicy": "Never"},
}

_OTHER_APP = {"matchLabels": {"app": "db"}}


def _pod_term(labels: Manifest, key: str, **fields: Any) -> Manifest:
    return {"labelSelector": {"matchLabels": labels}, "topologyKey": key, **fields}


def affinity_rules(labels: Manifest) -> Rules:
    """Return required pod affinity (``near``) and anti-affinity (``away``) to these labels."""
    host, zone = _pod_term(labels, HOSTNAME), _pod_term(labels, ZONE)
    terms = {
        "host": [host],
        "zone": [zone],
        "pool": [_pod_term(labels, "pool")],
        "db": [host | {"labelSelector": _OTHER_APP}],
        "any app": [host | {"labelSelector": expression("app", "In", "web", "db")}],
        "not db": [host | {"labelSelector": expression("app", "NotIn", "db")}],
        "all": [host | {"labelSelector": {}}],
        "nothing": [host | {"labelSelector": None}],
        "zone and v2": [zone, _pod_term({"version": "v2"}, HOSTNAME)],
        "in shop": [host | {"namespaces": ["shop"]}],
        "in any namespace": [host | {"namespaceSelector": {}}],
        "in team": [host | {"namespaceSelector": {"matchLabels": {"team": "a"}}}],
        "same version": [host | {"matchLabelKeys": ["version"]}],
        "other version": [host | {"mismatchLabelKeys": ["version"]}],
    }
    return {
        f"{word} {name}": {"affinity": {field: {REQUIRED: each}}}
        for name, each in terms.items()
        for word, field in (("away", "podAntiAffinity"), ("near", "podAffinity"))
    }


def _spread(labels: Manifest, key: str, **fields: Any) -> Manifest:
    hard = {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    return {"topologySpreadConstraints": [_pod_term(labels, key) | hard | fields]}


def spread_rules(labels: Manifest) -> Rules:
    """Return hard topology spread constraints over the pods that have these labels."""
    return {
        "spread zone": _spread(labels, ZONE),
        "spread host": _spread(labels, HOSTNAME),
        "spread pool": _spread(labels, "pool"),
        "spread skew 2": _spread(labels, ZONE, maxSkew=2),
        "spread 2 domains": _spread(labels, ZONE, minDomains=2),
        "spread 3 domains": _spread(labels, ZONE, minDomains=3),
        "spread honors taints": _spread(labels, ZONE, nodeTaintsPolicy="Honor"),
        "spread ignores affinity": _spread(labels, ZONE, nodeAffinityPolicy="Ignore"),
        "spread by version": _spread(labels, ZONE, matchLabelKeys=["version"]),
        "spread any app": _spread(labels, ZONE, labelSelector=expression("app", "In", "web", "db")),
        "spread not db": _spread(labels, ZONE, labelSelector=expression("app", "NotIn", "db")),
        "spread all": _spread(labels, ZONE, labelSelector={}),
    }


def preference_rules(labels: Manifest) -> Rules:
    """Return the rules that only affect scores. Those about pods refer to these labels."""

    def prefers(field: str, weight: int, key: str) -> Manifest:
        term = {"weight": weight, "podAffinityTerm": _pod_term(labels, key)}
        return {"affinity": {field: {PREFERRED: [term]}}}

    pool, soft = expression("pool", "In", "web"), "ScheduleAnyway"
    return {
        "prefers pool": _node_preferences((1, pool)),
        "prefers zone a to pool": _node_preferences(
            (10, pool), (50, expression(ZONE, "In", "zone-a"))
        ),
        "prefers not n1": _node_preferences((100, _NOT_N1)),
        "prefers near host": prefers("podAffinity", 10, HOSTNAME),
        "prefers near zone": prefers("podAffinity", 50, ZONE),
        "prefers away host": prefers("podAntiAffinity", 100, HOSTNAME),
        "prefers away zone": prefers("podAntiAffinity", 5, ZONE),
        "prefers spread host": _spread(labels, HOSTNAME, whenUnsatisfiable=soft),
        "prefers spread zone": _spread(labels, ZONE, whenUnsatisfiable=soft),
        "prefers spread pool": _spread(labels, "pool", whenUnsatisfiable=soft, maxSkew=3),
        "untagged image": _main(image="web"),
    }


def with_rule(spec: Manifest, rule: Manifest) -> Manifest:
    """Return a pod spec with one rule added. Its spread constraints replace those of that key."""
    first, *others = spec["containers"]
    for each in rule.get("containers", ()):
        if each["name"] == "web":
            first = merged(first, each | {"name": first["name"]})
        else:
            others.append(each)
    result: Manifest = merged(spec, rule) | {"containers": [first, *others]}
    for field, key in (("topologySpreadConstraints", "topologyKey"), ("initContainers", "name")):
        if field in rule:
            result[field] = list({each[key]: each for each in result[field]}.values())
    return result


def add_placement_features(
    choices: Choices, draft: Draft, spec: Manifest, labels: Manifest
) -> None:
    """Add resource requests, and sometimes a placement rule, to pods that have ``labels``."""
    cpu = choices.pick("cpu", "100m", "700m", "1", "2")
    spec["containers"][0]["resources"] = {"requests": {"cpu": cpu}}
    if name := choices.pick("rule", "", "", "", "", "port", "away host", "spread zone", "on n1"):
        rules = {**PORT_RULES, **affinity_rules(labels), **spread_rules(labels), **NODE_RULES}
        spec.update(with_rule(spec, rules[name]))
