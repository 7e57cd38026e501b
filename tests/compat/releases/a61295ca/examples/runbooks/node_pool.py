"""A roll of a node pool that resumes too early.

The script replaces an old node, and then waits until the application is healthy. If it is killed
and run again, it goes straight to the next old node, while the first node's pod is still starting.
kops had this bug. The fix also waits before the first node.

Source: https://github.com/kubernetes/kops/pull/7872
"""

from hypothesis.stateful import invariant

from wavetank.stateful import RunbookMachine, procedure


class NodePool(RunbookMachine):
    manifests = "node_pool.yaml"
    durations = {"web": {"startup": 60, "shutdown": 0}}
    vary = ()

    @invariant()
    def two_pods_serve(self):
        assert len(self.state.serving_pods("web")) >= 2

    def wait_until_healthy(self):
        assert self.run_until(lambda state: len(state.ready_pods("web")) == 3, within=300)

    @procedure(restart_after=15)
    def roll(self):
        for node in ("n1", "n2", "n3"):
            if self.state.get("Node", node) is None:
                continue
            if self.state.get("Node", f"{node}-v2") is None:
                self.kubectl.add_node(f"{node}-v2", like=node)
            assert self.kubectl.delete_node(node)
            self.wait_until_healthy()


TestNodePool = NodePool.TestCase
