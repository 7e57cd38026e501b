"""Two pods of a Service report the same IP address."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster
from tests.core.defects.upstream.batch_support import pod, service


def harm() -> str | None:
    run = Cluster(
        pod("a"), pod("b"), service(), controllers=("scheduler", "endpointslice-controller")
    )
    run.rounds(2)
    address = run.pod("a").status.pod_ip
    run.patch(f"{CORE}/pods/b/status", status={"podIP": address, "podIPs": [{"ip": address}]})
    run.rounds(2)
    if sum(len(each.endpoints) for each in run.objects("EndpointSlice")) != 2:
        return "of two pods with the same IP address, only one gets an endpoint"
    return None
