"""A mirror pod is marked Failed while its node reboots."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.api.object_codec import decode_object
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.failures import CrashNode


def harm() -> str | None:
    patch = ObjectPatch(
        "Pod", "default/proxy-n1", {"status": {"phase": "Failed"}}, subresource="status"
    )
    static = decode_object(pod("proxy", nodeName="n1"))
    run = Run(nodes=1, controllers=("scheduler",), static_pods=(static,), patches=(patch,))
    run.rounds(3)
    run.do(CrashNode("n1"), PatchObject(0, "default/proxy-n1", patch.summary()))
    run.rounds(6)
    if not run.plane.machines["n1"].pods:
        return "the static pod does not run after the reboot"
    return None
