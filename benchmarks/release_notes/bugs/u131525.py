"""U131525: A CronJob is rejected if a pod failure policy pattern omits its status."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U131525",
    name="cronjob-condition-status-not-defaulted",
    title="A CronJob is rejected if a pod failure policy pattern omits its status.",
    source="kubernetes/kubernetes pull 131525",
    model="kube",
    breaks=(),
    faults="an onPodConditions pattern without status in a CronJob",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.body_decoding",
            "decode_request_object",
            ("    try:\n        obj = decode_object("),
            (
                '    policy = data if row.name == "CronJob" else {}\n'
                '    for part in ("spec", "jobTemplate", "spec", "podFailurePolicy"):\n'
                "        policy = policy.get(part) or {}\n"
                '    for rule in policy.get("rules") or ():\n'
                '        if not all(e.get("status") for e in rule.get("onPodConditions") or ()):\n'
                '            raise Unreadable("onPodConditions.status: Required value", 422)\n'
                "    try:\n"
                "        obj = decode_object("
            ),
        ),
    ),
    is_benchmark=True,
)
