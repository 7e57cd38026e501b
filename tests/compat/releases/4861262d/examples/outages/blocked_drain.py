"""A disruption budget stops every node replacement.

Karpenter could not remove a node, because a disruption budget allowed no eviction. The simplest
such budget requires one available pod of a single replica. It also stops an upgrade of the nodes.

Source: https://github.com/aws/karpenter-provider-aws/issues/3854
"""


def test_the_nodes_can_be_upgraded(tank_simulation):
    cluster = tank_simulation("blocked_drain.yaml")
    assert cluster.kubectl.upgrade_nodes()
