"""An HTTP client evicts an unready pod, or evicts in a dry run."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster
from tests.core.defects.upstream.batch_support import manifest, pod


def harm() -> str | None:
    run = Cluster(pod("a"))
    run.rounds(2)
    code, body = run.http(
        "POST",
        f"{CORE}/pods/a/eviction",
        manifest("policy/v1", "Eviction", "a", deleteOptions={"dryRun": ["All"]}),
    )
    assert code == 201, body
    if any(each.type == "DisruptionTarget" for each in run.pod("a").status.conditions):
        return (
            "an eviction's DisruptionTarget condition fails its own precondition, and"
            " outlasts a dry run"
        )
    return None
