"""The current profile against kube-scheduler 1.34.3.

The recording: 400 random pods, created one after the other in a real control plane of eight nodes
with three profiles. Scores are from the scheduler's log (``--vmodule=schedule_one=10``), messages
from the condition PodScheduled.
"""

import gzip
import json
import re
from pathlib import Path

from attrs import evolve

from tests.whatif.dumps import decoded
from wavetank.manifests.scheduler_config import read_scheduler_config
from wavetank.model.scheduler.decision import decide
from wavetank.model.scheduler.profile import profile_of
from wavetank.model.scheduler.refusal import explain
from wavetank.model.scheduler.snapshot import snapshot_of_objects

RECORDING = Path(__file__).with_name("recorded_1_34.json.gz")


def test_nodes_scores_and_messages_are_the_real_ones(tmp_path: Path) -> None:
    recorded = json.loads(gzip.decompress(RECORDING.read_bytes()))
    (tmp_path / "config.json").write_text(json.dumps(recorded["config"]))
    config = read_scheduler_config(tmp_path / "config.json")
    profiles = {each.scheduler_name: profile_of(each) for each in config.profiles}
    objects, running, differences = decoded(*recorded["objects"]), {}, []
    for real in recorded["decisions"]:
        (pod,) = decoded(real["pod"])
        name, profile = pod.metadata.name, profiles[pod.spec.scheduler_name]
        snapshot = snapshot_of_objects((*objects, *running.values()))
        refusals = decide(pod, snapshot, (), profile).refusals
        fitting = [info for info in snapshot.nodes if info.name not in refusals]
        if {info.name for info in fitting} != {*real["scores"], real["node"]} - {""}:
            differences.append(f"{name}: {list(real['scores'])} fit; {explain(refusals)}")
        elif not fitting and not real["message"].startswith(explain(refusals)):
            differences.append(f"{name}: {real['message']}\n  not {explain(refusals)}")
        elif not fitting:
            hopeless = re.findall(r"(\d+) Preemption is not helpful", real["message"])
            if sum(map(int, hopeless)) != sum(each.unresolvable for each in refusals.values()):
                differences.append(f"{name}: other status codes: {real['message']}")
        elif real["scores"]:
            differences += [
                f"{name}: {plugin} gives {node} {theirs}, not {ours}"
                for node, points in profile.weighed(pod, fitting, snapshot).items()
                for plugin, ours in points.items()
                if ours != (theirs := real["scores"][node].get(plugin, 0))
            ]
        if real["node"]:
            running[name] = evolve(pod, spec=evolve(pod.spec, node_name=real["node"]))
        for gone in real["then_deleted"]:
            del running[gone]
    assert not differences, "\n".join(differences)
