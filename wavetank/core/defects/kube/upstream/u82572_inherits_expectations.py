"""U82572: a recreated ReplicaSet inherits the unmet expectations of its predecessor, and creates no
pods.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U82572",
    name="replicaset-inherits-expectations",
    title="A recreated ReplicaSet inherits the unmet expectations of its predecessor, and "
    "creates no pods.",
    source="kubernetes/kubernetes pull 82572",
    model="kube",
    breaks=("replicaset_sync_creates_or_deletes_exact_diff",),
    faults="a ReplicaSet is deleted and recreated before the controller sees its new pods",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.expectations",
            "update_expectations",
            "        return memory.discard(gone.metadata.uid) if gone else memory",
            '        if gone and gone.kind == "ReplicaSet" and gone.metadata.uid in memory:\n'
            "            memory = memory.set(key_of(gone), memory[gone.metadata.uid])\n"
            "        return memory.discard(gone.metadata.uid) if gone else memory",
        ),
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "reconcile",
            "    return (\n        yield from _sync_replica_set(",
            "    from wavetank.model.client.effects import Remember\n"
            "    if view.get(ReplicaSet, key) is None:\n"
            "        yield Remember((yield Recall()).discard(key))\n"
            "    return (yield from _sync_replica_set(",
        ),
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "_sync_replica_set",
            "    uid = rs.metadata.uid\n",
            '    uid = rs.metadata.uid\n    key = f"{rs.metadata.namespace}/{rs.metadata.name}"\n',
        ),
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "_sync_replica_set",
            "memory.get(uid)",
            "memory.get(uid, memory.get(key))",
        ),
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "_sync_replica_set",
            "seconds_until_expiry(memory, uid)",
            "seconds_until_expiry(memory, uid if uid in memory else key)",
        ),
    ),
    is_benchmark=True,
)
