"""Questions to the model whose answers were recorded of the real thing, whatever kind they are."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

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
from wavetank.conform.raft_trace.read import read_trace
from wavetank.conform.raft_trace.validate import validate
from wavetank.conform.raft_trace.verdict import Outcome
from wavetank.conform.scenes import modelled as of_scenes
from wavetank.conform.scenes.script import read_scenes
from wavetank.conform.scheduler.decisions import DECISIONS
from wavetank.conform.scheduler.logged import differences
from wavetank.model.apiserver.release import RELEASES, V1_20
from wavetank.mutants.trials import Trial, Tried
from wavetank.support.errors import BadInput

Questions = Callable[[Path], Iterable[Trial]]

KINDS = (*RECORDINGS, DECISIONS)
"""Of recorded decisions."""


def recordings_in(path: Path) -> tuple[Path, ...]:
    """The file, or all of a folder and of those below it. Raises ``BadInput`` for none."""
    if path.is_file():
        return (path,)
    known = (*SUFFIXES, *BY_SUFFIX)
    found = (each for each in path.rglob("*") if each.name.endswith(known) and each.is_file())
    files = tuple(sorted(found))
    if not files:
        raise BadInput(f"{path}: no recordings; expected files *{', *'.join(known)}")
    return files


def asked(path: Path) -> Tried:
    """Each case of a file: decisions, requests, stories, a script or state trace of etcd's raft."""
    for question in _questions(path):
        yield question, question()


def _questions(path: Path) -> Iterable[Trial]:
    if path.suffix in BY_SUFFIX:
        return [partial(BY_SUFFIX[path.suffix], path)]
    _, first = next(iter(json_lines(path, "one recorded case")))
    fields = first if isinstance(first, dict) else {}
    return next((read for field, read in BY_FIELD.items() if field in fields), _decisions)(path)


def _each(read: Callable[[Path], Iterable[Any]], judge: Callable[[Any], str]) -> Questions:
    return lambda path: [partial(judge, each) for each in read(path)]


def _stories(path: Path) -> list[Trial]:
    stories = list(read_stories(path))
    roughly = [partial(_refused, each) for each in stories[::3]]
    return [*(partial(_story, each) for each in stories), *roughly]


def _decisions(path: Path) -> list[Trial]:
    return [
        partial(_decision, each.recording.name, each.name, each.at, each.given, each.recorded)
        for each in read_cases(path, KINDS)
    ]


def _state_trace(path: Path) -> str:
    verdict = validate(read_trace(str(path)), path.name)
    is_explained = verdict.outcome is Outcome.EXPLAINED
    return "" if is_explained else f"{path.name}, after {verdict.explained} events"


def _script(path: Path) -> str:
    lines = [str(each.block.line) for each in run_script(path).outcomes if not each.agrees]
    return f"{path.name}:{lines[0]}" if lines else ""


def _decision(kind: str, name: str, at: str, given: Any, recorded: Any) -> str:
    recording = next(each for each in KINDS if each.name == kind)
    return "" if ask(Case(recording, name, at, given, recorded)).agrees else f"{kind} {name}"


def _logged(line: tuple[int, Any]) -> str:
    return next(differences(line[1]), "")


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


BY_SUFFIX = {".txt": _script, ".ndjson": _state_trace}
"""Files that are one case."""

BY_FIELD: Mapping[str, Questions] = {
    "etcd": _each(of_etcd.read_sequences, of_etcd.first_difference),
    "images": of_kubelets.trials_of,
    "steps": _each(read_recording, _requests),
    "rounds": _stories,
    "role": _each(read_scenes, of_scenes.first_difference),
    "decisions": _each(lambda path: json_lines(path, "a scheduler's log"), _logged),
}
"""Files with a case a line, by a field that only those have."""
