"""U130405: Several controller roles may list a resource, but not watch it."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130405",
    name="controller-roles-lack-watch",
    title="Several controller roles may list a resource, but not watch it.",
    source="kubernetes/kubernetes pull 130405",
    model="kube",
    breaks=(),
    faults="an HTTP client watches with a controller's service account",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.default_roles",
            "default_rbac_objects",
            '                fields["rules"].append(',
            (
                '                if (name.removeprefix("system:controller:"), others[1]) '
                "in (\n"
                '                    ("cronjob-controller", "pods"),\n'
                '                    ("endpoint-controller", "endpoints"),\n'
                '                    ("endpointslice-controller", "endpointslices"),\n'
                '                    ("endpointslicemirroring-controller", '
                '"endpointslices"),\n'
                '                    ("horizontal-pod-autoscaler", "pods"),\n'
                '                    ("node-controller", "nodes"),\n'
                '                    ("node-controller", "pods"),\n'
                '                    ("pod-garbage-collector", "nodes"),\n'
                "                ):\n"
                '                    first = first.replace("w", "")\n'
                '                fields["rules"].append('
            ),
        ),
    ),
    is_benchmark=True,
)
