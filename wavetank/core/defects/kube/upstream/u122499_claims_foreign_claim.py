"""U122499: the retention policy adds an owner to a PersistentVolumeClaim that another controller
manages.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122499",
    name="statefulset-claims-foreign-claim",
    title="The retention policy adds an owner to a PersistentVolumeClaim that another "
    "controller manages.",
    source="kubernetes/kubernetes pull 122499",
    model="kube",
    breaks=("statefulset_pvc_matches_claim_template",),
    faults="a Delete retention policy, and a claim with another controller",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.claims",
            "update_claim_owners",
            "others if any(each.controller for each in others) else (*others, *wanted)",
            "(*others, *(evolve(each, controller=False) for each in wanted))",
        ),
    ),
    is_benchmark=True,
)
