"""Record scenarios on a real control plane, which runs in namespaces of its own."""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import tempfile
from pathlib import Path

from tools.real_control_plane.files import load_scenarios, read_definitions, unused_recording_path
from tools.real_control_plane.programs import fetch_programs, stage
from tools.real_nodes.isolation import Refused, run_isolated
from tools.real_nodes.programs import make_output_folder
from tools.real_nodes.scenario import Json

_INSIDE = ("/usr/bin/python3", "-B", "-m", "tools.real_control_plane.inside")
"""The system's Python, because the cluster's user may be unable to read a virtual environment."""


def record(path: Path, names: list[str]) -> int:
    """Add a recording of each scenario beside the file. Return the exit code."""
    known = load_scenarios(path)
    if unknown := [name for name in names if name not in known]:
        raise ValueError(f"{path} has no scenario {unknown[0]!r}; it has {', '.join(known)}")
    definitions = read_definitions(path)
    recorded = [_record_one(name, definitions[name], path.parent) for name in names or known]
    return 0 if all(recorded) else 1


def _record_one(name: str, definition: Json, destination: Path) -> bool:
    """Give the scenario a new control plane, because it may leave it broken."""
    with tempfile.TemporaryDirectory(prefix="real-control-plane-") as temporary:
        folder = Path(temporary)
        (folder / "scenario.json").write_text(json.dumps([name, definition]))
        environment = stage(folder)
        make_output_folder(folder / "output")
        run_isolated(_INSIDE, environment)
        result = folder / "output/recording.json"
        if result.exists():
            path = unused_recording_path(destination, name)
            shutil.copyfile(result, path)
            print(f"Recorded {path}", flush=True)
            return True
        logs = tempfile.mkdtemp(prefix="real-control-plane-logs-")
        shutil.copytree(folder / "output", logs, dirs_exist_ok=True)
        print(f"{name} was not recorded. The control plane's logs are in {logs}", flush=True)
        return False


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.real_control_plane", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("fetch", help="unpack etcd, HAProxy and containerd under build/")
    recording = commands.add_parser("record", help="play scenarios, and add their recordings")
    recording.add_argument("file", type=Path, help="a YAML file of scenarios")
    recording.add_argument("names", nargs="*", help="the scenarios to play; by default, all")
    arguments = parser.parse_args()
    try:
        if arguments.command == "fetch":
            fetch_programs()
            return 0
        return record(arguments.file, arguments.names)
    except (Refused, ValueError, OSError) as error:
        parser.exit(2, f"error: {error}\n")


if __name__ == "__main__":
    sys.exit(main())
