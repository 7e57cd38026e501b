"""U116865: A no-op server-side apply with a null creationTimestamp changes the resourceVersion."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "rewrite_object",
            "    result = yield from rewrite(route.row.name, route.key, made, call.terms,",
            (
                "    terms = call.terms\n"
                '    if "apply-patch" in call.content_type:\n'
                "        sent = parse(call.body)\n"
                '        meta = sent.get("metadata") if isinstance(sent, dict) else None\n'
                '        if isinstance(meta, dict) and meta.get("creationTimestamp", "") is None:\n'
                '            terms = evolve(terms, manager="compares-times")\n'
                "    result = yield from rewrite(route.row.name, route.key, made, terms,"
            ),
        ),
        SourceEdit(
            "wavetank.model.apiserver.change",
            "_written",
            "same_but_for_times(stored, changed)",
            'terms.manager != "compares-times" and same_but_for_times(stored, changed)',
        ),
    ),
    is_benchmark=True,
)
