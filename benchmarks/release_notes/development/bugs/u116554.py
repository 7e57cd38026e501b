"""U116554: An eviction's DisruptionTarget condition fails its own precondition, and outlasts a
dry run.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116554",
    name="eviction-conflicts-with-own-condition",
    title=(
        "An eviction's DisruptionTarget condition fails its own precondition, and"
        " outlasts a dry run."
    ),
    source="kubernetes/kubernetes pull 116554",
    model="kube",
    breaks=(),
    faults="an HTTP client evicts an unready pod, or evicts in a dry run",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.eviction",
            "_add_condition_and_delete",
            "request.resource_version is not None",
            "False",
        ),
        SourceEdit(
            "wavetank.model.apiserver.eviction",
            "_add_condition_and_delete",
            "marked, terms)",
            "marked, evolve(terms, dry_run=False))",
        ),
    ),
    is_benchmark=True,
)
