"""A Service is deleted in the foreground."""

from tests.core.defects.upstream.batch_support import Run, service
from wavetank.model.cluster.rare_user_operations import DeleteWith


def harm() -> str | None:
    slices, collector = "endpointslice-controller", "garbage-collector"
    run = Run(service(), controllers=(slices, collector), rare_user_operations=True)
    run.rounds(2)
    run.do(DeleteWith("Service default/web", "Foreground"))
    run.rounds(4)
    if run.get("Service", "default/web") is not None:
        count = len(run.created("EndpointSlice")) - 1
        return f"the Service is still terminating; its EndpointSlice was recreated {count} times"
    return None
