"""What a repository's README suggests about the number of nodes. It is only a cause for doubt."""

from __future__ import annotations

import re
from itertools import groupby

from wavetank.manifests import Manifests
from wavetank.manifests.repository.setup_steps import DOCUMENTATION_FILE
from wavetank.model.identity_cache import memoize_last_call

_SINGLE_NODE = re.compile(
    r"(?i)\b(single|one|1)[- ]node\W+(\w+\W+){0,2}(cluster|k[038]s|kube|talos)"
)
_LOCAL_CLUSTER = re.compile(
    r"(?i)\b(minikube|k3d|kind (create )?cluster|kind\.sigs\.k8s\.io"
    r"|docker desktop\b.{0,40}\bkubernetes|kubernetes\b.{0,40}\bdocker desktop)\b"
)
_LARGER_CLUSTER = re.compile(
    r"(?i)\b([ae]ks|gke|doks|eksctl|gcloud|kops|kubeadm|kubespray|talos|rke2?|k[03]s|openshift"
    r"|(production|cloud|managed) (cluster|kubernetes)|(multi|two|three|[2-9])[- ]?nodes?"
    r"|role: worker|node add)\b|--(nodes|agents|servers)\b"
    r"|(create cluster|cluster create|minikube start)\b.{0,200} (--config|-[acn])\b"
)
_WORKER_COUNT = re.compile(
    r"(?i)(?<![\w.-])(single|one|two|three|four|five|six|several|multiple|\d+)x?[- ]workers?"
    r"(?= nodes?\b| and\b| ?[^\w -]|$)"
)
_WORKER = re.compile(r"(?i)\b(worker|agent)")
_WORKER_CELL = re.compile(r"(?i)\|[ *`]*(worker|agent)( node)?[ *`]*\|")
_CONTROL_PLANE = re.compile(r"(?i)control[- ]?plane|\bmasters?\b")
_QUANTITY = re.compile(r"(?i)\b(count|qty|quantity|num|number|amount|nodes|replicas)\b|#")
_LIST_OR_RANGE_PATTERN = re.compile(r"[,{\u00d7]|\d(-|\.\.|\u2013)\d|\b(\d+ ?x|x ?\d)\b")
_RUNS_ON_CONTROL_PLANE = re.compile(r"(?i)allowSchedulingOn\w+\W+true|\b(untainted|schedulable)\b")


@memoize_last_call
def may_have_one_node(manifests: Manifests) -> bool:
    """Return whether the README describes one node or one worker, and no Nodes say otherwise."""
    texts = (
        text for path, text in manifests.other_texts.items() if DOCUMENTATION_FILE.search(path)
    )
    return not manifests.of_kind("Node") and any(
        _SINGLE_NODE.search(text) or _has_one_worker(text) or _targets_only_local_cluster(text)
        for text in texts
    )


def _targets_only_local_cluster(text: str) -> bool:
    """Return whether a README targets only a development cluster, which has one node by default."""
    is_larger = _LARGER_CLUSTER.search(text) or _WORKER_COUNT.search(text)
    return bool(_LOCAL_CLUSTER.search(text)) and not is_larger


def _has_one_worker(text: str) -> bool:
    """Return whether every count of workers, in prose or in a table of nodes, is one."""
    if not _CONTROL_PLANE.search(text) or _RUNS_ON_CONTROL_PLANE.search(text):
        return False
    lines = [each.strip() for each in text.splitlines()]
    counts = {each.lower() for line in lines for each in _WORKER_COUNT.findall(line)}
    for is_table, (header, *rows) in groupby(lines, lambda line: line.startswith("|")):
        if is_table and any(map(_WORKER_CELL.search, rows)) and _CONTROL_PLANE.search(str(rows)):
            workers = list(filter(_WORKER.search, rows))
            is_pool = _QUANTITY.search(header) or _LIST_OR_RANGE_PATTERN.search(
                workers[0].split("|")[1]
            )
            counts.add("unknown" if is_pool else str(len(workers)))
    return bool(counts) and counts <= {"1", "one", "single"}
