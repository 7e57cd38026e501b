"""One lost pod overloads the others.

A busy pod of Ubuntu's security API answered its readiness probe too late, and left the load
balancer. Its traffic went to the other pods, which then failed their probes too, until none was
left. The fix let the probe wait longer.

Source: https://github.com/canonical/ubuntu-com-security-api/pull/298
"""

from wavetank.stateful import KubeMachine, requests_succeed


class PeakTraffic(KubeMachine):
    manifests = "overloaded_pods.yaml"
    start_converged = True
    cpu_load = {"api": "1200m"}
    durations = {"api": {"startup": 60}}
    faults = {"container_crashes": 1}
    user_operations = []

    a_pod_answers = requests_succeed("api", allow_partial=True)


TestPeakTraffic = PeakTraffic.TestCase
