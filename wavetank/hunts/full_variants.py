"""Small ``full`` worlds beside the plain one: an operator works on etcd below the control plane."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.hunts.etcd_variants import CHANGING, CUT_OFF
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.etcd.config import OperatorConfig
from wavetank.model.worlds.full_world import FullConfig

_SMALL = KubeConfig(nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(),))

VARIANTS: Mapping[str, FullConfig] = {
    "maintenance": FullConfig(
        _SMALL, works_behind=True, operator=OperatorConfig(("compaction", "defragmentation"))
    ),
    "snapshots": FullConfig(_SMALL, CUT_OFF, works_behind=True),
    "members": FullConfig(_SMALL, CHANGING, operator=OperatorConfig(("members", "leader"), 12)),
}
"""All of them, by name."""
