"""The entry point inside the namespaces: ``node NAME`` for a node, and ``record`` for the rest."""

from __future__ import annotations

import json
import sys

from tools.real_nodes.cluster import Cluster
from tools.real_nodes.isolation import Refused, require_isolation
from tools.real_nodes.node import run_node
from tools.real_nodes.processes import OUTPUT, STAGE
from tools.real_nodes.recorder import record
from tools.real_nodes.scenario import Scenario


def main(arguments: list[str]) -> None:
    if arguments[:1] == ["node"]:
        require_isolation(interfaces=("lo", "eth0"))
        run_node(arguments[1])
    else:
        require_isolation(interfaces=())
        listed = json.loads((STAGE / "scenarios.json").read_text())
        with (OUTPUT / "recordings.jsonl").open("w") as file:
            for recording in record(Cluster(), [Scenario(**each) for each in listed]):
                print(json.dumps(recording, separators=(",", ":")), file=file, flush=True)


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except Refused as error:
        sys.exit(str(error))
