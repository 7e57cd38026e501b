"""A reboot of the workers that trusts an old Ready condition.

The script drains a node, reboots it, waits until the Node is Ready, and uncordons it. But a Node
stays Ready for most of a minute after it went down, so the wait ends at once. The next drain then
moves a pod to a node that is still booting. The fix waits for the new kubelet.
"""

from hypothesis.stateful import invariant

from wavetank.stateful import RunbookMachine, procedure


class WorkerReboot(RunbookMachine):
    vary = ["boot"]

    @invariant()
    def web_serves(self):
        assert self.state.serving_pods("web")

    @procedure(lost_replies=True)
    def reboot_all(self):
        for node in self.workers.names():
            if not (self.drain(node) and self.workers.reboot(node)):
                return
            if not (self.wait_for(node) and self.kubectl.uncordon(node)):
                return
        assert all(self.workers.status(node).boots == 1 for node in self.workers.names())

    def drain(self, node):
        self.kubectl.drain(node)
        return self.run_until(lambda state: not state.pods_on_node(node), within=120)

    def wait_for(self, node):
        return self.run_until(lambda state: state.get("Node", node).status.ready == "True", 300)


TestWorkerReboot = WorkerReboot.TestCase
