"""A claim takes the second of two devices, and then asks for all devices or else one."""

from benchmarks.release_notes.witnesses.requests_support import device_objects
from tests.core.defects.upstream.batch_support import Run


def harm() -> str | None:
    gpu = {"deviceClassName": "gpu"}
    second = {"cel": {"expression": 'device.attributes["gpu.example.com"].index == 1'}}
    ways = [{"name": "all", "allocationMode": "All", **gpu}, {"name": "one", **gpu}]
    objects = device_objects({"exactly": {"selectors": [second], **gpu}}, {"firstAvailable": ways})
    run = Run(*objects, nodes=1, controllers=("scheduler",))
    run.rounds(2)
    if not run.get("Pod", "default/web").spec.node_name:
        return "the pod is pending although its second alternative fits"
    return None
