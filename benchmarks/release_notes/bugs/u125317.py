"""U125317: A no-op server-side apply that contains an empty map changes the resourceVersion."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125317",
    name="noop-apply-with-empty-map-writes",
    title="A no-op server-side apply that contains an empty map changes the resourceVersion.",
    source="kubernetes/kubernetes pull 125317",
    model="kube",
    breaks=(),
    faults="a repeated apply with an empty map",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.verbs",
            "update_target_object",
            (
                "    result = yield from handle_http_update(\n"
                "        route.row.name, route.key, made, call.terms,"
            ),
            (
                "    terms = call.terms\n"
                '    if "apply-patch" in call.content_type:\n'
                '        keys = "labels annotations data nodeSelector matchLabels requests '
                'limits".split()\n'
                '        text = "".join(call.body.split())\n'
                "        if not terms.row and any(f'\"{e}\":{{}}' in text for e in keys):\n"
                '            terms = evolve(terms, manager="compares-times")\n'
                "    result = yield from handle_http_update(route.row.name, route.key, made, terms,"
            ),
        ),
        SourceEdit(
            "wavetank.model.apiserver.updates",
            "_prepare_write",
            "equal_ignoring_timestamps(stored, changed)",
            'terms.manager != "compares-times" and equal_ignoring_timestamps(stored, changed)',
        ),
    ),
    is_benchmark=True,
)
