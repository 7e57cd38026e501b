"""Many mistakes, one after the other, each in a process of its own; what came of them is kept.

Rules of this file: the same files, sample and seed give the same mistakes in the same order, and a
larger sample begins with the smaller one. Each verdict is written as soon as it is there, a line of
JSON, so that an interrupted campaign goes on where it stood.
"""

from __future__ import annotations

import json
import os
import pickle
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from difflib import unified_diff
from hashlib import blake2b
from pathlib import Path

from attrs import asdict, evolve, frozen

import wavetank.model
from wavetank.mutants.forks import received
from wavetank.mutants.judges import Told
from wavetank.mutants.looks import Case, Verdict
from wavetank.mutants.mutations import Mutation, mutations_of
from wavetank.support.code_digest import OF_HUNTS, code_digest
from wavetank.support.errors import BadInput, nearest, shortened

MODEL = Path(wavetank.model.__path__[0])
"""The folder of the model's sources."""

WORLDS = {
    "model/raft/": ("raft", "etcd"),
    "model/network/": ("raft",),
    "model/etcd/": ("etcd",),
    "model/worlds/full": ("full",),
    "model/cluster/over_etcd.py": ("full",),
    "model/controllers/progress": ("served",),
    "model/controllers/resource_quota": ("served",),
    "model/controllers/deployment.py": ("kube", "served"),
    "model/controllers/hints.py": ("network",),
    "model/apiserver/": ("served", "kube"),
    "model/services/": ("network",),
    "model/machines/forwarding.py": ("network",),
}
"""Where to hunt for mistakes in which files; the longest beginning counts."""

ELSE = ("kube",)
"""Where to hunt for those in all other files."""


@frozen
class Looked:
    """A mistake and what each judge has said, by its name."""

    mutation: Mutation
    verdicts: dict[str, Verdict]

    @property
    def loads(self) -> bool:
        """Whether the model can be imported with it at all; else it is no mistake to look for."""
        return all(verdict.loads for verdict in self.verdicts.values())

    @property
    def is_noticed(self) -> bool:
        """Whether any judge has noticed it."""
        return any(verdict.noticed for verdict in self.verdicts.values())

    def is_noticed_by(self, judge: str) -> bool:
        """Whether this one has noticed it; not, where it was not asked."""
        return judge in self.verdicts and bool(self.verdicts[judge].noticed)

    @property
    def ran(self) -> bool:
        """Whether it ever gave another value before a judge."""
        return any(verdict.ran for verdict in self.verdicts.values())


def files_of_model(patterns: Sequence[str]) -> tuple[Path, ...]:
    """The source files that are meant, as ``model/...``: files, folders, patterns. All for none.

    Raises ``BadInput`` for a pattern that means none.
    """
    every = [path.relative_to(MODEL.parent) for path in sorted(MODEL.rglob("*.py"))]
    if not patterns:
        return tuple(every)
    found: dict[Path, None] = {}
    for pattern in patterns:
        wanted = Path(pattern)
        here = [path for path in every if wanted in (path, *path.parents) or path.match(pattern)]
        if not here:
            close = nearest(pattern, [path.as_posix() for path in every])
            raise BadInput(
                f"--files {shortened(pattern)}: no file of the model{close}; "
                "expected model/scheduler, say, or 'model/*/endpoints.py'"
            )
        found.update(dict.fromkeys(here))
    return tuple(found)


def drawn(files: Iterable[Path], sample: int | None, seed: int) -> tuple[Mutation, ...]:
    """``sample`` of the mistakes that can be made in these files, all for None, by their place."""
    every = [
        mutation
        for file in files
        for mutation in mutations_of(file.as_posix(), source_of(file.as_posix()))
    ]
    chosen = sorted(every, key=lambda each: blake2b(f"{seed}{each.id}".encode()).digest())[:sample]
    return tuple(sorted(chosen, key=lambda each: (each.file, each.start, each.id)))


def source_of(file: str) -> str:
    """The text of a file of the model, named ``model/...``."""
    return (MODEL.parent / file).read_text(encoding="utf-8")


def diff_of(mutation: Mutation) -> str:
    """What the mistake changes, as a unified diff."""
    text = source_of(mutation.file)
    sides = (text.splitlines(keepends=True), mutation.applied_to(text).splitlines(keepends=True))
    return "".join(unified_diff(*sides, mutation.file, mutation.kind, n=1))


def worlds_for(mutation: Mutation) -> tuple[str, ...]:
    """Where to hunt for a mistake."""
    fitting = [each for each in WORLDS if mutation.file.startswith(each)]
    return WORLDS[max(fitting, key=len)] if fitting else ELSE


def look(case: Case) -> Told:
    """Ask a judge, in a process that has not imported the model yet."""
    reading, writing = os.pipe()
    command = [sys.executable, "-m", "wavetank.mutants", str(writing)]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, pass_fds=[writing]
    ) as process:
        os.close(writing)
        assert process.stdin is not None
        with process.stdin:
            pickle.dump(case, process.stdin)
        yield from received(reading)
    if process.returncode:
        raise ChildProcessError(f"{case.judge}: the judge has ended with {process.returncode}")


ROW = '{"id": "'
"""So each line of the kept verdicts begins, also one that was cut off."""


class Results:
    """Verdicts of earlier runs, in a file of JSON lines; new ones are added at its end.

    A line that was cut off, when a run was killed, counts as never written, and so does one of
    other code: another model has other mistakes, and other invariants notice others. What
    recordings and tests have said counts for those very files.
    """

    def __init__(self, path: Path) -> None:
        self.path, self.code = path, code_digest((*OF_HUNTS, "conform", "mutants"))
        self.known: dict[tuple[str, str, str], tuple[float, int, Verdict]] = {}
        self._digests: dict[tuple[Path, ...], str] = {}
        try:
            text = path.read_text(encoding="utf-8") if path.exists() else ""
        except (OSError, UnicodeDecodeError) as error:
            raise BadInput(f"--keep {path}: cannot be read: {error}") from None
        self.is_cut_off = not text.endswith("\n") and text != ""
        for number, line in enumerate(text.splitlines(), 1):
            try:
                data = json.loads(line)
                key = (data["id"], data["judge"], data.get("files", ""))
                known = data["budget"], data["seed"], Verdict(**data["verdict"])
                if data.get("code") == self.code:
                    self.known[key] = known
            except (ValueError, LookupError, TypeError):
                if not line.startswith(ROW) and not ROW.startswith(line):
                    raise BadInput(
                        f"{path}:{number}: no verdict of `wavetank bench mutants`"
                    ) from None

    def of(self, case: Case, mutation: Mutation) -> Verdict | None:
        """What the judge has said, None where it has to be asked.

        A mistake that was noticed stays noticed; one that was not is looked at again where more
        time is given, or another seed.
        """
        seconds, seed, verdict = self.known.get(self._key(case, mutation), (0.0, 0, None))
        same = seconds >= case.seconds and seed == case.seed
        return verdict if verdict is not None and (same or verdict.noticed) else None

    def keep(self, case: Case, mutation: Mutation, verdict: Verdict) -> None:
        """Write a verdict down."""
        row = {"id": mutation.id, "judge": case.judge, "budget": case.seconds, "seed": case.seed}
        row |= {"file": mutation.file, "line": mutation.line, "verdict": asdict(verdict)}
        key = self._key(case, mutation)
        row |= {"code": self.code, "files": key[2]}
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write("\n" * self.is_cut_off + json.dumps(row) + "\n")
        self.is_cut_off = False
        self.known[key] = (case.seconds, case.seed, verdict)

    def _key(self, case: Case, mutation: Mutation) -> tuple[str, str, str]:
        """The mistake, the judge, and a digest of the files that the judge goes by."""
        read = {"recordings": case.recordings, "tests": case.tests or (Path("tests"),)}
        paths = read.get(case.judge, ())
        if paths not in self._digests:
            files = (each for path in paths for each in (path, *path.rglob("*")))
            sources = (each for each in files if each.is_file() and each.suffix != ".pyc")
            self._digests[paths] = code_digest((), sources)
        return mutation.id, case.judge, self._digests[paths]


def campaign(
    case: Case, judges: Sequence[str], results: Results, until_noticed: bool = False
) -> Iterator[Looked | str]:
    """The mistakes of the case before one judge after the other; in between, what is being done.

    A mistake comes again with each further verdict. ``until_noticed``: those after the first judge
    who notices it are not asked.
    """
    looked = {each.id: Looked(each, {}) for each in case.mutations}
    for judge in judges:
        asked, new = evolve(case, judge=judge), []
        for each in looked.values():
            if not each.loads or (until_noticed and each.is_noticed):
                continue
            if known := results.of(asked, each.mutation):
                each.verdicts[judge] = known
                yield each
            else:
                new.append(each.mutation)
        worlds = sorted({name for each in new for name in worlds_for(each)})
        asked = evolve(asked, mutations=tuple(new), worlds=tuple(worlds) * (judge == "invariants"))
        for told in look(asked) if new else ():
            if isinstance(told, str):
                yield told
                continue
            each = looked[told[0]]
            each.verdicts[judge] = told[1]
            results.keep(asked, each.mutation, told[1])
            yield each
