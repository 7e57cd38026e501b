"""U110472: $deleteFromPrimitiveList replaces a list with the values that it should remove."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U110472",
    name="delete-from-list-keeps-values",
    title="$deleteFromPrimitiveList replaces a list with the values that it should remove.",
    source="kubernetes/kubernetes pull 110472",
    model="kube",
    breaks=(),
    faults="the directive on a list without the merge strategy",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_merge",
            "            _delete_values(current, key.removeprefix(DELETE), value)\n",
            (
                "            name = key.removeprefix(DELETE)\n"
                "            are_lists = isinstance(current.get(name), list) and "
                "isinstance(value, list)\n"
                '            if are_lists and "merge" not in _field(type, name).strategy:\n'
                "                current[name] = value\n"
                "                continue\n"
                "            _delete_values(current, key.removeprefix(DELETE), value)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
