"""Edits of manifests that change nothing about how their workloads run."""

import json
import re
from string import ascii_lowercase

from tests.checks.small_inputs import obj, workload

BYSTANDER = "bystander"
"""The name and the namespace of the unrelated objects."""

_WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet")
_NEW_NAME_PREFIX = re.compile(r"\bqq[a-z]-")
_MAX_RENAMED_LENGTH = 30
"""Longer names are near a limit on purpose."""

_PROBE = {"timeoutSeconds": 1, "periodSeconds": 10, "successThreshold": 1, "failureThreshold": 3}
_TERM = {"matchLabelKeys": [], "namespaces": []}

_SPEC_DEFAULTS = {
    "Deployment": {
        "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%"}},
        "progressDeadlineSeconds": 600,
        "minReadySeconds": 0,
        "paused": False,
    },
    "StatefulSet": {"podManagementPolicy": "OrderedReady", "ordinals": {"start": 0}},
    "DaemonSet": {"updateStrategy": {"type": "RollingUpdate"}, "revisionHistoryLimit": 10},
    "Job": {"backoffLimit": 6, "suspend": False},
    "CronJob": {"concurrencyPolicy": "Allow", "suspend": False},
    "Service": {"type": "ClusterIP", "sessionAffinity": "None", "publishNotReadyAddresses": False},
    "PodDisruptionBudget": {"unhealthyPodEvictionPolicy": "IfHealthyBudget"},
    "PersistentVolumeClaim": {"volumeMode": "Filesystem"},
    "HorizontalPodAutoscaler": {"minReplicas": 1},
}
_POD_DEFAULTS = {
    "dnsPolicy": "ClusterFirst",
    "hostNetwork": False,
    "schedulerName": "default-scheduler",
    "terminationGracePeriodSeconds": 30,
    **{name: {} for name in ("affinity", "nodeSelector", "securityContext")},
    **{name: [] for name in ("initContainers", "tolerations", "topologySpreadConstraints")},
}
_FIELD_DEFAULTS = {
    "affinity": {"nodeAffinity": {}, "podAffinity": {}, "podAntiAffinity": {}},
    "containers": {"resources": {}, "lifecycle": {}, "securityContext": {}, "env": [], "args": []},
    "requiredDuringSchedulingIgnoredDuringExecution": _TERM,
    "topologySpreadConstraints": {"nodeAffinityPolicy": "Honor", "nodeTaintsPolicy": "Ignore"},
    "webhooks": {"timeoutSeconds": 10, "namespaceSelector": {}, "objectSelector": {}},
    "httpGet": {"scheme": "HTTP"},
    **dict.fromkeys(("readinessProbe", "livenessProbe", "startupProbe"), _PROBE),
}


def with_harmless_edits(objects):
    """Return a copy with defaults spelled out, other names and order, and unrelated objects."""
    objects = _copy(objects)
    _spell_out_defaults(objects)
    _rename_workloads(objects)
    return [*_bystanders(objects), *reversed(objects)]


def with_former_names(text):
    return _NEW_NAME_PREFIX.sub("", text)


def _copy(value):
    return json.loads(json.dumps(value, default=str))


def _mappings(value):
    """Yield every mapping in a document. What the caller adds to one is visited too."""
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    for each in value if isinstance(value, list) else ():
        yield from _mappings(each)


def _set_defaults(mapping, defaults):
    for name, value in defaults.items():
        mapping.setdefault(name, _copy(value))


def _spell_out_defaults(objects):
    for each in objects:
        if each["kind"] in _SPEC_DEFAULTS:
            _set_defaults(each["spec"], _SPEC_DEFAULTS[each["kind"]])
    for mapping in _mappings(objects):
        if "containers" in mapping:
            _set_defaults(mapping, _POD_DEFAULTS)
        for name in mapping.keys() & _FIELD_DEFAULTS.keys():
            value = mapping[name]
            for each in value if isinstance(value, list) else [value]:
                if each is not None and "nodeSelectorTerms" not in each:
                    _set_defaults(each, _FIELD_DEFAULTS[name])


def _rename_workloads(objects):
    """Reverse the order of the names. One that a longer text or a list repeats is kept."""
    fields = [(each, key) for each in _mappings(objects) for key in each if key != "image"]
    texts = [each[key] for each, key in fields if isinstance(each[key], str)]
    for each, key in fields:
        if isinstance(each[key], list):
            texts += [f"[{item}]" for item in each[key] if isinstance(item, str)]
    names = sorted({each["metadata"]["name"] for each in objects if each["kind"] in _WORKLOADS})
    for name, letter in zip(names, reversed(ascii_lowercase), strict=False):
        is_repeated = any(name in text and name != text for text in texts)
        if is_repeated or len(name) > _MAX_RENAMED_LENGTH:
            continue
        for each, key in fields:
            if each[key] == name and key not in ("key", "namespace"):
                each[key] = f"qq{letter}-{name}"


def _bystanders(objects):
    """Return objects in a namespace of their own. Their pods need six generated nodes."""
    apart = {
        "topologyKey": "kubernetes.io/hostname",
        "labelSelector": {"matchLabels": {"app": BYSTANDER}},
    }
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}
    added = [obj("ConfigMap", BYSTANDER, data={"mode": "install"})]
    # A pod takes room on the input's own Nodes, and calls its webhooks.
    kinds = {each["kind"] for each in objects}
    if not any(kind == "Node" or kind.endswith("WebhookConfiguration") for kind in kinds):
        added.append(workload(name=BYSTANDER, replicas=3, pod={"affinity": affinity}))
    for each in added:
        each["metadata"]["namespace"] = BYSTANDER
    return [obj("Namespace", BYSTANDER), *added]
