"""U116865: A no-op server-side apply with a null creationTimestamp changes the resourceVersion."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116865",
    name="noop-apply-with-null-timestamp-writes",
    title="A no-op server-side apply with a null creationTimestamp changes the resourceVersion.",
    source="kubernetes/kubernetes pull 116865",
    model="kube",
    breaks=(),
    faults="a repeated apply with creationTimestamp: null",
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
                "        sent = parse_json_body(call.body)\n"
                '        meta = sent.get("metadata") if isinstance(sent, dict) else None\n'
                '        if isinstance(meta, dict) and meta.get("creationTimestamp", "") is None:\n'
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
