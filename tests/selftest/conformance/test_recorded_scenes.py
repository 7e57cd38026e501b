"""The scheduler, the autoscaler and the controllers of volumes do what those of 1.34 have."""

import json
from pathlib import Path

import pytest

from tests.selftest.conformance.known_differences import listed_differences
from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.selftest.conformance.scenes.replay import first_difference
from wavetank.selftest.conformance.scenes.script import bundled_scenes, read_scenes

RECORDING = ROOT / "tests/selftest/conformance/recorded/scenes_1.34.jsonl.gz"


@pytest.mark.costly
def test_only_the_listed_scenes_differ() -> None:
    known = {name for name, _ in listed_differences("scenes_1.34")}
    for scene in read_scenes(RECORDING):
        if len(scene["lines"][0]["moves"]) < 100:  # large clusters are left to the command
            found = first_difference(scene)
            assert bool(found) == (scene["name"] in known), found


def test_scene_shorthand_expands_to_objects() -> None:
    scene = next(each for each in bundled_scenes() if each["name"] == "scheduler: to the last unit")
    (put, kind, name, pod), deletion = scene["lines"][1]["moves"]
    assert (put, kind, name, deletion) == ("put", "Pod", "p", ["delete", "Pod", "p"])
    assert pod["spec"]["containers"][0]["resources"] == {"requests": {"cpu": "2001m"}}


def test_difference_is_reported_with_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    scene = next(each for each in read_scenes(RECORDING) if each["name"] == "scheduler: gates")
    scene["lines"][1]["done"].append("cycle of a")
    (path := tmp_path / "one.jsonl").write_text(json.dumps(scene))
    assert main(["conform", "scenes", str(path)]) == 1
    assert "gates, line 2: Pod a app=web\n-cycle of a" in capsys.readouterr().out
    path.write_text(json.dumps(scene | {"role": "nobody"}))
    assert main(["conform", "scenes", str(path)]) == 2
    assert "one.jsonl:1: expected a scene" in capsys.readouterr().err
