"""Record scenarios on three real Kubernetes nodes, which run in namespaces of their own."""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import tempfile
from dataclasses import asdict
from pathlib import Path

from tools.real_nodes.files import load_scenarios, recordings_path
from tools.real_nodes.isolation import Refused, run_isolated
from tools.real_nodes.programs import fetch_programs, make_output_folder, stage

_INSIDE = ("/usr/bin/python3", "-B", "-m", "tools.real_nodes.inside", "record")
"""The system's Python, because the cluster's user may be unable to read a virtual environment."""


def record(path: Path, names: list[str]) -> int:
    """Append a recording of each scenario to those of the file. Return the exit code."""
    known = load_scenarios(path)
    if unknown := [name for name in names if name not in known]:
        raise ValueError(f"{path} has no scenario {unknown[0]!r}; it has {', '.join(known)}")
    scenarios = [known[name] for name in names or known]
    with tempfile.TemporaryDirectory(prefix="real-nodes-") as temporary:
        folder = Path(temporary)
        (folder / "scenarios.json").write_text(json.dumps([asdict(each) for each in scenarios]))
        environment = stage(folder)
        make_output_folder(folder / "output")
        run_isolated(_INSIDE, environment)
        result = folder / "output/recordings.jsonl"
        lines = result.read_text().splitlines(keepends=True) if result.exists() else []
        with recordings_path(path).open("a", encoding="utf-8") as file:
            file.writelines(lines)
        print(f"Added {len(lines)} of {len(scenarios)} recordings to {recordings_path(path)}")
        if len(lines) == len(scenarios):
            return 0
        logs = tempfile.mkdtemp(prefix="real-nodes-logs-")
        shutil.copytree(folder / "output", logs, dirs_exist_ok=True)
        print(f"The cluster's logs are in {logs}")
        return 1


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.real_nodes", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("fetch", help="unpack containerd, runc and iptables under build/")
    recording = commands.add_parser("record", help="play scenarios, and append their recordings")
    recording.add_argument("file", type=Path, help="a YAML file of scenarios")
    recording.add_argument("names", nargs="*", help="the scenarios to play; by default, all")
    arguments = parser.parse_args()
    if arguments.command == "fetch":
        fetch_programs()
        return 0
    try:
        return record(arguments.file, arguments.names)
    except (Refused, ValueError, OSError) as error:
        parser.exit(2, f"error: {error}\n")


if __name__ == "__main__":
    sys.exit(main())
