# test_packing.py
from wavetank import Defect, SourceEdit, add_defect
from wavetank.stateful import KubeMachine

pack = SourceEdit(
    "wavetank.model.scheduler.score_plugins",
    "_node_allocation_score",
    'least_allocated_score if strategy == "LeastAllocated" else most_allocated_score',
    "most_allocated_score",
)
add_defect(
    Defect(
        id="X2",
        name="bin-packing",
        title="The scheduler prefers the fullest node.",
        source="our design",
        model="kube",
        breaks=(),
        edits=(pack,),
    )
)


class Packing(KubeMachine):
    defect = "X2"
    only_invariants = ["scheduler"]
    hunt_steps = 1000
    default_examples = 2


TestPacking = Packing.TestCase
