"""The ``validation`` suite: does the model accept exactly the objects that Kubernetes accepts?

A line of a recording has an ``id``, a valid ``object`` and its ``mutations``, each as [edits,
status code, first error]. Each mutated object goes to the model's API server and to the manifest
reader, and agrees only if both decide as the real server did. Messages are not compared.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.core.errors import BadInput, short_repr
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.structural.cel_rules import load_cel_evaluator
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import HttpRequest
from wavetank.search.generation.api.sessions import collection_path_of
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.kubernetes.recording import parse_admission_plugins
from wavetank.selftest.conformance.kubernetes.standalone_server import StandaloneApiServer
from wavetank.selftest.conformance.result import ConformanceResult
from wavetank.selftest.conformance.suite import Suite, SuiteReport
from wavetank.selftest.conformance.validation.mutations import NAMESPACE, FieldEdit, apply_mutation

STRICT_DRY_RUN_QUERY = "dryRun=All&fieldValidation=Strict"
DISABLED_ADMISSION_PLUGINS = "-PodSecurity -Priority -RuntimeClass"
"""The admission plugins that are off, because they decide about the cluster, not the object."""


@frozen
class MutationResult(ConformanceResult):
    """The decisions about mutation ``number`` of the object ``name``, which makes ``edits``.

    ``real``, ``server``, ``reader``: the error of the real server, of the model's and of the
    manifest reader, or "" if it accepts the object.
    """

    name: str
    number: int
    edits: list[FieldEdit]
    real: str
    server: str
    reader: str

    @property
    def agrees(self) -> bool:
        return bool(self.real) == bool(self.server) == bool(self.reader)

    @property
    def location(self) -> str:
        edits = (
            f"{'.'.join(map(str, path))} {f'= {short_repr(new[0])}' if new else 'removed'}"
            for path, *new in self.edits
        )
        return f"{self.name}, step {self.number}: {', '.join(edits) or 'unchanged'}"

    def difference(self) -> str:
        sides = {"recorded": self.real, "model": self.server, "manifest reader": self.reader}
        lines = (f"  {side}: {error or 'accepted'}" for side, error in sides.items())
        return "\n".join((self.location, *lines, ""))


class ValidationSuite(Suite[dict[str, Any], MutationResult]):
    """A case is a valid object, with one result per mutation."""

    fields = frozenset({"object", "mutations"})
    case_noun = ("object", "objects")
    result_noun = ("mutation", "mutations")
    json_keys = ("objects", "mutations", "agree", "differ", "seconds", "differences")

    def read(self, path: Path) -> Iterator[dict[str, Any]]:
        for number, data in read_json_lines(path, "one object with its mutations"):
            try:
                collection_path_of(data["object"], NAMESPACE)
                for edits, _, _ in data["mutations"]:
                    apply_mutation(data["object"], edits)
            except AttributeError, LookupError, TypeError, ValueError:
                expected = "expected an object and its mutations, each as [edits, code, error]"
                raise BadInput(f"{path}:{number}: {expected}") from None
            yield {"id": str(number)} | data

    def run(self, case: dict[str, Any]) -> list[MutationResult]:
        admission = Admission(
            parse_admission_plugins(DISABLED_ADMISSION_PLUGINS), rules=load_cel_evaluator()
        )
        server = StandaloneApiServer(admission=admission)
        results = []
        namespace = json.dumps({"metadata": {"name": NAMESPACE}})
        server.answer(HttpRequest("POST", "/api/v1/namespaces", body=namespace))
        path = collection_path_of(case["object"], NAMESPACE)
        for number, (edits, code, error) in enumerate(case["mutations"], 1):
            text = json.dumps(apply_mutation(case["object"], edits))
            response = server.answer(HttpRequest("POST", path, STRICT_DRY_RUN_QUERY, body=text))
            real = "" if code == 201 else f"{code} {error}"
            ours = "" if response.code == 201 else f"{response.code} {response.body['message']}"
            results.append(
                MutationResult(case["id"], number, edits, real, ours, _manifest_reader_error(text))
            )
        return results

    def table(self, report: SuiteReport[dict[str, Any], MutationResult]) -> list[dict[str, Any]]:
        rows: dict[str, Counter[str]] = {}
        for case, results in report.runs:
            row = rows.setdefault(
                case["object"]["kind"], Counter(dict.fromkeys(_REPORT_COLUMNS, 0))
            )
            row.update(map(_report_column, results))
        return [{"kind": kind, **row} for kind, row in sorted(rows.items())]


_REPORT_COLUMNS = ("both accept", "both reject", "wrongly rejected", "wrongly accepted")


def _report_column(result: MutationResult) -> str:
    if result.agrees:
        return "both reject" if result.real else "both accept"
    return "wrongly accepted" if result.real else "wrongly rejected"


def _manifest_reader_error(text: str) -> str:
    try:
        read_manifests_text([("object.json", text)])
    except BadInput as error:
        return str(error)
    return ""
