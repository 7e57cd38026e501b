"""A client creates a StatefulSet whose container has an invalid name."""

from benchmarks.release_notes.witnesses.requests_support import Api, workload


def harm() -> str | None:
    web = workload("StatefulSet", {"containers": [{"name": "Not_Valid", "image": "web:1"}]})
    if Api().send("POST", "/apis/apps/v1/namespaces/default/statefulsets", web).ok:
        return "the invalid StatefulSet is stored"
    return None
