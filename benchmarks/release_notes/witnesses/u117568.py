"""A patch deletes a variable from a container that has none."""

from benchmarks.release_notes.witnesses.requests_support import Api
from tests.core.defects.upstream.batch_support import pod_spec


def harm() -> str | None:
    container = {"name": "main", "env": [{"name": "DEBUG", "$patch": "delete"}]}
    if "env" in Api().patched_container(pod_spec(), container):
        return "the patch adds the variable that it should delete"
    return None
