"""The entry point inside the namespaces. ``node NAME FLAGS`` for a node, or the recorder."""

from __future__ import annotations

import json
import sys

from tools.real_control_plane.parsing import parse_scenario
from tools.real_control_plane.recorder import record
from tools.real_control_plane.recording import format_recording
from tools.real_nodes.isolation import Refused, require_isolation
from tools.real_nodes.node import run_kubelet, start_runtime
from tools.real_nodes.processes import OUTPUT, STAGE

_TOOL = "tools.real_control_plane"


def main(arguments: list[str]) -> None:
    if arguments[:1] == ["node"]:
        require_isolation(interfaces=("lo", "eth0"), tool=_TOOL)
        start_runtime(arguments[1])
        run_kubelet(*arguments[1:])
        return
    require_isolation(interfaces=(), tool=_TOOL)
    name, definition = json.loads((STAGE / "scenario.json").read_text())
    recording = record(parse_scenario(name, definition))
    (OUTPUT / "recording.json").write_text(format_recording(recording))


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except Refused as error:
        sys.exit(str(error))
