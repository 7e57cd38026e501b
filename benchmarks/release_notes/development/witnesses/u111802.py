"""A pod has a spread constraint with an invalid label selector."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    spread = {
        "maxSkew": 1,
        "topologyKey": "zone",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "not valid"}},
    }
    if Cluster().create(pod("a", topologySpreadConstraints=[spread])).ok:
        return "the API server accepts a topology spread constraint with an invalid selector"
    return None
