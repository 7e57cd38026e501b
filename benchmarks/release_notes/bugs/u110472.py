"""U110472: $deleteFromPrimitiveList replaces a list with the values that it should remove."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "_merge_map",
            (
                "            _delete_from_primitive_list(\n"
                "                current, key.removeprefix(DELETE_FROM_PRIMITIVE_LIST), value\n"
                "            )\n"
            ),
            (
                "            name = key.removeprefix(DELETE_FROM_PRIMITIVE_LIST)\n"
                "            are_lists = isinstance(current.get(name), list) and "
                "isinstance(value, list)\n"
                '            if are_lists and "merge" not in _field_schema(type, name).strategy:\n'
                "                current[name] = value\n"
                "                continue\n"
                "            _delete_from_primitive_list(current, "
                "key.removeprefix(DELETE_FROM_PRIMITIVE_LIST), value)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
