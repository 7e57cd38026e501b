"""U123323: The API server rejects a restarted sidecar's status unless the pod's policy is
Always.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U123323",
    name="sidecar-restart-status-rejected",
    title="The API server rejects a restarted sidecar's status unless the pod's policy is Always.",
    source="kubernetes/kubernetes pull 123323",
    model="kube",
    breaks=(),
    faults="a sidecar exits in a pod with the restart policy Never or OnFailure",
    edits=(
        SourceEdit(
            "wavetank.model.api.update_validation",
            "validate_pod_status_update",
            "    terminated = {",
            (
                "    inits = {each.name: each.state.terminated for each in "
                "new.status.init_container_statuses}\n"
                "    sidecars = {each.name for each in old.spec.init_containers if "
                'each.restart_policy == "Always"}\n'
                "    for number, each in enumerate(old.status.init_container_statuses):\n"
                "        ended = each.state.terminated\n"
                "        if each.name in sidecars and ended and inits.get(each.name, "
                "ended) is None:\n"
                "            policy = old.spec.restart_policy\n"
                '            if policy == "Never" or (policy != "Always" and '
                "ended.exit_code == 0):\n"
                '                path = f"status.initContainerStatuses[{number}].state"\n'
                '                yield Cause(path, FORBIDDEN, "must stay terminated")\n'
                "    terminated = {"
            ),
        ),
    ),
    is_benchmark=True,
)
