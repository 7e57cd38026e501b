"""Many mistakes, one after the other, each in a process of its own; what came of them is kept.

Rules of this file: the same files, sample and seed give the same mistakes in the same order, and a
larger sample begins with the smaller one. Each verdict is written as soon as it is there, a line of
JSON, so that an interrupted campaign goes on where it stood.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from difflib import unified_diff
from hashlib import blake2b
from pathlib import Path

from attrs import evolve, frozen

import wavetank.model
from wavetank.bad_input import BadInput, nearest, shortened
from wavetank.mutants.judges import worlds_for
from wavetank.mutants.looks import Case, Verdict, put_down
from wavetank.mutants.mutations import Mutation, mutations_of

MODEL = Path(wavetank.model.__path__[0])
"""The folder of the model's sources."""


@frozen
class Looked:
    """A mistake (None: the model as it is) and what each judge has said, by its name."""

    mutation: Mutation | None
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
        """Whether it ever ran before a judge."""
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


def files_that_test(file: str, folder: Path = Path("tests")) -> tuple[Path, ...]:
    """The test files that import this file, else those that import others of its folder."""
    module = "wavetank." + file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    texts = {path: path.read_text(encoding="utf-8") for path in sorted(folder.rglob("test_*.py"))}
    for name in (module, module.rpartition(".")[0] + "."):
        found = tuple(path for path, text in texts.items() if name in text)
        if found:
            return found
    return ()


def look(case: Case) -> Verdict:
    """Ask a judge, in a process of its own. Raises ``BadInput`` where it fails by itself."""
    asked = json.dumps(put_down(case))
    command = [sys.executable, "-m", "wavetank.mutants"]
    done = subprocess.run(command, input=asked, capture_output=True, text=True, check=False)
    try:
        return Verdict(**json.loads(done.stdout.splitlines()[-1]))
    except (IndexError, ValueError, TypeError):
        said = (done.stderr.strip().splitlines() or [f"exit code {done.returncode}"])[-1]
        if case.mutation is None:
            said = said.removeprefix(f"{BadInput.__module__}.{BadInput.__name__}: ")
            raise BadInput(f"{case.judge}: {said}") from None
        return Verdict(f"it does not come to its end: {said}")


ROW = '{"id": "'
"""So each line of the kept verdicts begins, also one that was cut off."""


class Results:
    """Verdicts of earlier runs, in a file of JSON lines; new ones are added at its end.

    A line that was cut off, when a run was killed, counts as never written.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.known: dict[tuple[str, str], tuple[float, int, Verdict]] = {}
        try:
            text = path.read_text(encoding="utf-8") if path.exists() else ""
        except (OSError, UnicodeDecodeError) as error:
            raise BadInput(f"--keep {path}: cannot be read: {error}") from None
        self.is_cut_off = not text.endswith("\n") and text != ""
        for number, line in enumerate(text.splitlines(), 1):
            try:
                data = json.loads(line)
                key = (data["id"], data["judge"])
                self.known[key] = (data["budget"], data["seed"], Verdict(**data["verdict"]))
            except (ValueError, LookupError, TypeError):
                if not line.startswith(ROW) and not ROW.startswith(line):
                    raise BadInput(
                        f"{path}:{number}: no verdict of `wavetank bench mutants`"
                    ) from None

    def of(self, case: Case) -> Verdict:
        """What is known, or what the judge says now.

        A mistake that was noticed stays noticed; one that was not is looked at again where more
        time is given, or another seed.
        """
        name = " ".join(("clean", *case.worlds)) if case.mutation is None else case.mutation.id
        seconds, seed, verdict = self.known.get((name, case.judge), (0.0, case.seed, None))
        same = seconds >= case.seconds and seed == case.seed
        if verdict is not None and (same or (verdict.noticed and case.mutation is not None)):
            return verdict
        verdict = look(case)
        row = {"id": name, "judge": case.judge, "budget": case.seconds, "seed": case.seed}
        if case.mutation is not None:
            row |= {"file": case.mutation.file, "line": case.mutation.line}
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(
                "\n" * self.is_cut_off + json.dumps(row | {"verdict": put_down(verdict)}) + "\n"
            )
        self.is_cut_off = False
        self.known[name, case.judge] = (case.seconds, case.seed, verdict)
        return verdict


def campaign(
    mutations: Sequence[Mutation],
    judges: Sequence[str],
    case: Case,
    results: Results,
    until_noticed: bool = False,
) -> Iterator[Looked]:
    """Each mistake before each judge; ``case`` has what is the same for all.

    ``until_noticed``: those after the first judge who notices it are not asked. The model as it is
    comes first. Raises ``BadInput`` where a judge notices something in it.
    """
    worlds = tuple(sorted({name for each in mutations for name in worlds_for(each)}))
    for judge in judges:
        clean = results.of(evolve(case, judge=judge, worlds=worlds))
        if clean.noticed:
            raise BadInput(
                f"the model as it is does not pass before {judge}, mend that first: {clean.noticed}"
            )
    for mutation in mutations:
        verdicts: dict[str, Verdict] = {}
        path = MODEL.parent / mutation.file
        for judge in judges:
            asked = evolve(case, judge=judge, path=path, mutation=mutation)
            if judge == "tests" and not case.tests:
                asked = evolve(asked, tests=files_that_test(mutation.file))
            verdicts[judge] = results.of(asked)
            if not verdicts[judge].loads or (until_noticed and verdicts[judge].noticed):
                break
        yield Looked(mutation, verdicts)
