"""The new node comes minutes after the old one is drained.

A Karpenter user reported disruptions when a node was drained before its replacement was Ready. In
a cluster without spare room, the evicted pods stay Pending until a new node has booted.

Source: https://github.com/kubernetes-sigs/karpenter/issues/1879
"""

from wavetank import NodePool
from wavetank.stateful import KubeMachine, operations_finish, requests_succeed


class FullCluster(KubeMachine):
    manifests = "late_node.yaml"
    start_converged = True
    node_pools = {"*": NodePool(max_nodes=4, boot_seconds=180)}
    faults = {}
    user_operations = ["drain"]
    max_user_operations = 1

    web_is_back_soon = requests_succeed("web", allow_partial=True, within=60)
    drains_finish = operations_finish()


TestFullCluster = FullCluster.TestCase
