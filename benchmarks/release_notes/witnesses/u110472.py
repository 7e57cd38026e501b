"""A patch deletes one of a container's two arguments."""

from benchmarks.release_notes.witnesses.requests_support import Api


def harm() -> str | None:
    spec = {"containers": [{"name": "main", "image": "web:1", "args": ["--debug", "--serve"]}]}
    container = {"name": "main", "$deleteFromPrimitiveList/args": ["--debug"]}
    if Api().patched_container(spec, container)["args"] != ("--serve",):
        return "the patch removes the other argument"
    return None
