"""The types of finding that answer "can it start from nothing?".

A cold start is a first installation, or a restart of all pods at once. Each such finding names, in
``about`` or ``mentions``, the workloads or Services that do not come up.

A webhook blocks an installation if it fails closed, and must admit a part of its own release before
its pods are ready. A single-node volume does if several workloads use it, and nothing keeps their
pods on one node. ``install_order.py``, ``quorums.py`` and ``slow_starts.py`` have the other rules.
"""

from __future__ import annotations

from wavetank.checks.rules import claims, install_order, quorums, slow_starts, webhooks

COLD_START_FINDINGS = (
    install_order.INSTALL_WAITS_FOR_HOOK,
    install_order.HELM_HOOK_DEADLOCK,
    install_order.INIT_CONTAINERS_DEADLOCK,
    install_order.AWAITED_OBJECT_MISSING,
    claims.VOLUME_BLOCKS_INSTALL,
    quorums.QUORUM_DEADLOCK,
    quorums.MEMBERS_WAIT_FOR_PEERS,
    slow_starts.PROBE_KILLS_SLOW_START,
    webhooks.WEBHOOK_DEADLOCK,
    webhooks.WEBHOOK_BLOCKS_INSTALL,
)
