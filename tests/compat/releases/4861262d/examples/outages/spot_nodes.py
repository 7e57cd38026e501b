"""All replicas are on spot nodes.

A GKE user reported downtime from running kube-dns on preemptible nodes. Replicas on different nodes
do not help if the provider takes those nodes back together.

Source: https://github.com/kubernetes/kubernetes/issues/41125
"""

from wavetank.stateful import KubeMachine, requests_succeed


class Reclaim(KubeMachine):
    manifests = "spot_nodes.yaml"
    start_converged = True
    faults = {"reclaim_spot_nodes": 1}
    user_operations = []

    dns_answers = requests_succeed("dns", allow_partial=True, within=10)


TestReclaim = Reclaim.TestCase
