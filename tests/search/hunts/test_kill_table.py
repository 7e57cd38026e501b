"""``wavetank bench defects``: what counts as found, and what is kept."""

import json
from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.search.hunts.detection_benchmark import (
    DetectionCache,
    DetectionResult,
    summarize_detections,
)

pytestmark = pytest.mark.slow

QUICKLY = ("--seeds", "2", "--steps", "3000", "--no-shrink")

TOO_STRICT = '''
from wavetank import always

@always("raft", source="a misunderstanding")
def nobody_stands(group):
    """No member gets beyond term 0."""
    yield from (f"{each} does" for each, m in group.members.items() if m.disk.written.term)
'''


@pytest.mark.costly
def test_a_defect_is_found_and_the_clean_model_holds_beside_it(wavetank) -> None:
    done = wavetank("bench", "defects", "R3", *QUICKLY, "--clean", "--format=json")
    (row,) = json.loads(done.stdout)
    assert (done.returncode, row["found"], row["false_alarms"], row["clean"]) == (0, 2, {}, "held")


@pytest.mark.costly
def test_violation_without_the_defect_is_not_counted(wavetank, tmp_path: Path) -> None:
    (tmp_path / "strict.py").write_text(TOO_STRICT)
    done = wavetank("bench", "defects", "R3", *QUICKLY, "--clean", "--with", "strict.py")
    assert done.returncode == 1
    assert "0/2" in done.stdout
    assert (
        "R3 with walk: not counted, because nobody_stands is also violated without it"
        in done.stdout
    )


@pytest.mark.costly
def test_trace_of_a_cached_hunt_is_saved(wavetank, tmp_path: Path) -> None:
    for folder in ("first", "again"):
        wavetank("bench", "defects", "R3", *QUICKLY, "--keep", "kept.json", "--save", folder)
    (first,), (again,) = (list((tmp_path / each).iterdir()) for each in ("first", "again"))
    assert first.name == again.name


@pytest.mark.costly
def test_clean_model_is_hunted_without_bit_flips(wavetank) -> None:
    """That breaks ordinary invariants, and rightly so."""
    done = wavetank(
        "bench", "defects", "M1", *QUICKLY[2:], "--seeds", "1", "--clean", "--format=json"
    )
    (row,) = json.loads(done.stdout)
    assert (done.returncode, row["found"], row["clean"]) == (0, 1, "held")


def test_kill_table_caches_hunts_and_counts_a_miss_as_never(tmp_path: Path) -> None:
    shots = DetectionCache(tmp_path / "kills.json")
    for shot in (
        DetectionResult(10, 1.0, "law", 5),
        DetectionResult(30, 3.0, "law", 7),
        DetectionResult(5, 60.0),
    ):
        shots.add(str(shot.steps), shot)
    row = summarize_detections(list(DetectionCache(tmp_path / "kills.json").known.values()))
    assert (row["found"], row["median_steps"], row["length_max"]) == (2, 30, 7)


@pytest.mark.parametrize("was, now", [('"code": "', '"code": "0'), ('"steps": 10', '"steps": "x"')])
def test_stale_or_corrupt_kill_table_is_rejected(tmp_path: Path, was: str, now: str) -> None:
    kept = tmp_path / "kills.json"
    DetectionCache(kept).add("R1", DetectionResult(10, 1.0))
    kept.write_text(kept.read_text().replace(was, now))
    with pytest.raises(BadInput, match=r"(expected|use) a new file"):
        DetectionCache(kept)
