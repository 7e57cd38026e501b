"""A LoadBalancer Service has the port 10250."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import service


def harm() -> str | None:
    response = Cluster().create(service(type="LoadBalancer", ports=[{"port": 10250}]))
    if not response.ok:
        return "a LoadBalancer Service cannot expose port 10250"
    return None
