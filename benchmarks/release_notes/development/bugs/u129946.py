"""U129946: A pod or workload with a postStart sleep and no preStop sleep cannot be updated."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U129946",
    name="poststart-sleep-fails-updates",
    title="A pod or workload with a postStart sleep and no preStop sleep cannot be updated.",
    source="kubernetes/kubernetes pull 129946",
    model="kube",
    breaks=(),
    faults="a container has a postStart hook with the sleep action",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.updates",
            "_prepare_write",
            "    stored = found.value\n",
            (
                "    stored = found.value\n"
                '    spec = getattr(changed, "spec", None)\n'
                '    if hasattr(spec, "template") and changed.status == stored.status:\n'
                '        spec = getattr(spec.template, "spec", None)\n'
                '    for container in getattr(spec, "containers", ()):\n'
                '        hooks = container.rest.get("lifecycle") or {}\n'
                '        sleeps = [name for name in ("postStart", "preStop") if "sleep" '
                "in (hooks.get(name) or ())]\n"
                '        if sleeps == ["postStart"]:\n'
                '            return Response(500, "InternalError", "nil pointer '
                'dereference")\n'
            ),
        ),
    ),
    is_benchmark=True,
)
