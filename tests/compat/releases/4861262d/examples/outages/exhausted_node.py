"""A pod without a memory limit takes down its node.

At BlueDot, the cache of a log store used more memory than the node had. The node restarted many
times, and took the website with it. The test needs no declaration: the manifests show which pod can
do that.

Source: https://github.com/bluedotimpact/bluedot/issues/2661
"""

from wavetank.stateful import KubeMachine, requests_succeed


class Neighbours(KubeMachine):
    manifests = "exhausted_node.yaml"
    start_converged = True
    faults = {"exhaust_memory": 1}
    user_operations = []

    site_is_up = requests_succeed("site", allow_partial=True)


TestNeighbours = Neighbours.TestCase
