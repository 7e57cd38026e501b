"""Questions to the model whose answers were recorded of the real thing, whatever kind they are."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

from wavetank.bad_input import BadInput
from wavetank.conform.cluster.modelled import broken_by_refusals, first_difference
from wavetank.conform.cluster.stories import read_stories
from wavetank.conform.controllers.recording import Case
from wavetank.conform.controllers.recordings import RECORDINGS, SUFFIXES, ask, read_cases
from wavetank.conform.etcd import recording as of_etcd
from wavetank.conform.json_lines import json_lines
from wavetank.conform.kubelet import disturbed as of_kubelets
from wavetank.conform.kubernetes.apiserver import run_sequence
from wavetank.conform.kubernetes.recording import Sequence, read_recording
from wavetank.conform.raft.raft import run_script
from wavetank.conform.scenes import modelled as of_scenes
from wavetank.conform.scenes.script import read_scenes
from wavetank.conform.scheduler.decisions import DECISIONS
from wavetank.conform.scheduler.logged import differences
from wavetank.model.apiserver.release import RELEASES, V1_20
from wavetank.mutants.trials import Trial, Tried

KINDS = (*RECORDINGS, DECISIONS)
"""Of recorded decisions."""


def recordings_in(path: Path) -> tuple[Path, ...]:
    """The file, or all of a folder and of those below it. Raises ``BadInput`` for none."""
    if path.is_file():
        return (path,)
    known = (*SUFFIXES, ".txt")
    found = (each for each in path.rglob("*") if each.name.endswith(known) and each.is_file())
    files = tuple(sorted(found))
    if not files:
        raise BadInput(f"{path}: no recordings; expected files *{', *'.join(known)}")
    return files


def asked(path: Path) -> Tried:
    """Each case of a file: decisions, requests, stories, or a script of etcd's raft."""
    for question in _questions(path):
        yield question, question()


def _questions(path: Path) -> list[Trial]:
    if path.suffix == ".txt":
        return [partial(_script, path)]
    _, first = next(iter(json_lines(path, "one recorded case")))
    if isinstance(first, dict) and "etcd" in first:
        return [partial(of_etcd.first_difference, each) for each in of_etcd.read_sequences(path)]
    if isinstance(first, dict) and "images" in first:
        return of_kubelets.trials_of(path)
    if isinstance(first, dict) and "steps" in first:
        return [partial(_requests, each) for each in read_recording(path)]
    if isinstance(first, dict) and "rounds" in first:
        stories = list(read_stories(path))
        roughly = [partial(_refused, each) for each in stories[::3]]
        return [*(partial(_story, each) for each in stories), *roughly]
    if isinstance(first, dict) and "role" in first:
        return [partial(of_scenes.first_difference, each) for each in read_scenes(path)]
    if isinstance(first, dict) and "decisions" in first:
        return [partial(_logged, first)]
    return [
        partial(_decision, each.recording.name, each.name, each.at, each.given, each.recorded)
        for each in read_cases(path, KINDS)
    ]


def _script(path: Path) -> str:
    lines = [str(each.block.line) for each in run_script(path).outcomes if not each.agrees]
    return f"{path.name}:{lines[0]}" if lines else ""


def _decision(kind: str, name: str, at: str, given: Any, recorded: Any) -> str:
    recording = next(each for each in KINDS if each.name == kind)
    return "" if ask(Case(recording, name, at, given, recorded)).agrees else f"{kind} {name}"


def _logged(recorded: Any) -> str:
    return next(differences(recorded), "")


def _refused(story: Any) -> str:
    return "".join(broken_by_refusals(story)[:1])


def _story(story: Any) -> str:
    found = first_difference(story)
    return f"{story['name']}, round {found['round']}" if found else ""


def _requests(sequence: Sequence) -> str:
    for each in run_sequence(sequence, RELEASES.get(sequence.release, V1_20)):
        if not each.agrees:
            return f"{each.sequence}, step {each.number}: {each.verb} {each.kind}"
    return ""
