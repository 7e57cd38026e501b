"""Generates the Applications of an Argo CD ApplicationSet.

The list, git, matrix and merge generators need only the repository. The cluster generator knows the
local cluster and the cluster Secrets in the repository. Helm evaluates Go templates, because it has
the same functions.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator
from fnmatch import fnmatchcase
from typing import Any

from attrs import frozen

from wavetank.manifests.documents import Document
from wavetank.manifests.located_yaml import parse_documents
from wavetank.manifests.repository.argo_cd import IN_CLUSTER_DESTINATION, format_parameter_value
from wavetank.manifests.repository.helm import to_yaml_bytes
from wavetank.manifests.repository.renderer import NotRendered
from wavetank.manifests.repository.sources import (
    KnownObjects,
    config_or_secret_data,
    resolve_git_checkout,
)
from wavetank.manifests.repository.workspace import (
    ReleaseDraft,
    matches_glob,
    merge_values,
    parse_mapping,
)
from wavetank.manifests.unread import UnreadReason

_Parameters = dict[str, Any]
_TEMPLATE_PLACEHOLDER = re.compile(r"\{\{\s*([^{}]*?)\s*}}")
_REMOTE_GENERATORS = ("pullRequest", "scmProvider", "clusterDecisionResource", "plugin")
_APPSET_FIX_HINT = (
    "save the output of `argocd appset generate -o yaml`, and --exclude the ApplicationSet"
)


def render_application_set(draft: ReleaseDraft, owner: Document, known: KnownObjects) -> None:
    """Add an Application for each set of parameters."""
    draft.require_included(owner.place.file)
    if not owner.each("spec.generators"):
        raise NotRendered("it has no generators")
    generators = _GeneratorEvaluator(draft, known, owner.get("spec.goTemplate", False))
    template, patch = owner.part("spec.template"), owner.get("spec.templatePatch")
    for generator in owner.each("spec.generators"):
        override = generator.get(f"{_generator_type(generator)}.template", {})
        merged = merge_values(template.item.plain(), _without_empty(override))
        with draft.attempt():
            for parameters in generators.generate(generator):
                data, text = generators.fill([merged, patch], parameters)
                data = merge_values(data, parse_mapping(text, owner.place.file).item.plain())
                data |= {"apiVersion": owner.get("apiVersion"), "kind": "Application"}
                draft.add([Document.of(data, owner.place).in_namespace(owner.namespace)])


@frozen
class _GeneratorEvaluator:
    """Evaluates an ApplicationSet's generators into sets of template parameters."""

    draft: ReleaseDraft
    known: KnownObjects
    uses_go_templates: bool

    def generate(self, generator: Document) -> list[_Parameters]:
        name = _generator_type(generator)
        spec = generator.part(name)
        methods = {
            "list": self._list,
            "git": self._git,
            "clusters": self._clusters,
            "matrix": self._matrix,
            "merge": self._merge,
        }
        if name not in methods:
            reason = f"its {name} generator needs a running system"
            remote = self.draft.space.renderer.remote("").obstacle
            raise NotRendered(
                reason,
                _APPSET_FIX_HINT,
                remote if name in _REMOTE_GENERATORS else UnreadReason.UNAVAILABLE,
            )
        found = list(methods[name](spec))
        if values := spec.get("values", {}):
            found = [each | {"values": self.fill(values, each)} for each in found]
        return [
            each
            for each in found
            if _selector_matches(generator.part("selector"), _flatten_parameters(each))
        ]

    def _list(self, spec: Document) -> Iterator[_Parameters]:
        yield from (each.item.plain() for each in spec.each("elements"))
        yield from _parse_parameters(spec.get("elementsYaml"), spec.place.file)

    def _git(self, spec: Document) -> Iterator[_Parameters]:
        workspace, wants_files = self.draft.space, not spec.each("directories")
        entries = spec.each("files" if wants_files else "directories")
        start = os.path.dirname(re.split(r"[*?[{]", entries[0].get("path"))[0]) if entries else ""
        root = resolve_git_checkout(self.draft, spec.get("repoURL"), spec.get("revision"), start)
        paths = {path[len(root) + 1 :] for path, _ in workspace.tree.walk(root)}
        if not wants_files:
            paths = {path[: slash.start()] for path in paths for slash in re.finditer("/", path)}
            paths = {path for path in paths if "/." not in f"/{path}"}

        def matches(path: str, pattern: str) -> bool:
            if wants_files:  # as in git ls-files, * spans directories
                return fnmatchcase(path, pattern) or matches_glob(path, pattern)
            return matches_glob(path, pattern.replace("**", "*"))

        for path in sorted(paths):
            matching = [e for e in entries if matches(path, os.path.normpath(e.get("path")))]
            if not matching or any(each.get("exclude", False) for each in matching):
                continue
            path_parameters = self._path_parameters(
                *(os.path.split(path) if wants_files else (path, ""))
            )
            path_parameters = (
                {prefix: path_parameters}
                if (prefix := spec.get("pathParamPrefix"))
                else path_parameters
            )
            text = workspace.text(f"{root}/{path}") if wants_files else ""
            yield from (
                each | path_parameters for each in list(_parse_parameters(text, path)) or [{}]
            )

    def _path_parameters(self, folder: str, file: str) -> _Parameters:
        names = {"basename": os.path.basename(folder)} | ({"filename": file} if file else {})
        names |= {f"{key}Normalized": _normalize_dns_name(value) for key, value in names.items()}
        if self.uses_go_templates:
            return {"path": {"path": folder, "segments": folder.split("/"), **names}}
        segments = {f"path[{n}]": each for n, each in enumerate(folder.split("/"))}
        return {"path": folder, **segments, **_flatten_parameters({"path": names})}

    def _clusters(self, spec: Document) -> Iterator[_Parameters]:
        selector = spec.part("selector")
        secrets = [each for each in self.known.objects.values() if each.kind == "Secret"]
        found: dict[str | None, _Parameters] = {}
        if not any(selector.item.plain().values()):
            found[IN_CLUSTER_DESTINATION["server"]] = IN_CLUSTER_DESTINATION
        for each in (*self.known.written("Secret"), *secrets):
            labels, data = each.get("metadata.labels", {}), config_or_secret_data(each)
            is_cluster = labels.get("argocd.argoproj.io/secret-type") == "cluster"
            if is_cluster and _selector_matches(selector, labels):
                cluster = {key: data.get(key) or each.name for key in IN_CLUSTER_DESTINATION}
                found[cluster["server"]] = {**cluster, "metadata": each.get("metadata", {})}
        if all(each is IN_CLUSTER_DESTINATION for each in found.values()):
            reason = "the clusters that it selects are not in the repository"
            self.draft.skip(
                NotRendered(reason, _APPSET_FIX_HINT, self.draft.space.renderer.remote("").obstacle)
            )
        return (
            each | {"nameNormalized": _normalize_dns_name(each["name"])} for each in found.values()
        )

    def _matrix(self, spec: Document) -> Iterator[_Parameters]:
        if len(children := spec.each("generators")) != 2:
            raise NotRendered("a matrix generator needs exactly two generators")
        for first in self.generate(children[0]):
            data, name = children[1].item.plain(), _generator_type(children[1])
            values = children[1].get(f"{name}.values", {})  # they may use its own parameters
            data = self.fill(merge_values(data, {name: {"values": None}}), first)
            for second in self.generate(Document.of(data, spec.place)):
                both = merge_values(second, first)
                yield merge_values({"values": self.fill(values, both)}, both)

    def _merge(self, spec: Document) -> Iterator[_Parameters]:
        def key_of(parameters: _Parameters) -> list[str | None]:
            return [
                _flatten_parameters(parameters).get(str(key)) for key in spec.get("mergeKeys", [])
            ]

        generated = [self.generate(each) for each in spec.each("generators")]
        for base in generated[0] if generated else ():
            for other in (each for later in generated[1:] for each in later):
                base = merge_values(base, other) if key_of(other) == key_of(base) else base
            yield base

    def fill(self, template: Any, parameters: _Parameters) -> Any:
        """Evaluate the templates in all strings of a value."""
        flat = _flatten_parameters(parameters, "." if self.uses_go_templates else "")
        texts: list[str] = []
        _map_strings(template, lambda text: texts.append(text) if "{{" in text else None)
        results = {
            text: _TEMPLATE_PLACEHOLDER.sub(lambda tag: flat.get(tag[1], tag[0]), text)
            for text in texts
        }
        if self.uses_go_templates and any("{{" in each for each in results.values()):
            results = dict(zip(texts, self._evaluate(texts, parameters), strict=True))
        return _map_strings(template, lambda text: results.get(text, text))

    def _evaluate(self, texts: list[str], parameters: _Parameters) -> list[str]:
        """Evaluate Go templates by rendering them as a temporary Helm chart."""
        normalize = '| lower | replace "_" "-" | replace "/" "-"'
        defined = "".join(f'{{{{define "{n}"}}}}{text}{{{{end}}}}' for n, text in enumerate(texts))
        calls = " ".join(f'(include "{n}" .Values.given)' for n in range(len(texts)))
        files = {
            "Chart.yaml": to_yaml_bytes(
                {"apiVersion": "v2", "name": "template", "version": "0.0.0"}
            ),
            "values.yaml": to_yaml_bytes({"given": parameters}),
            "templates/_texts.tpl": re.sub(r"\|\s*normalize\b", normalize, defined).encode(),
            "templates/texts.yaml": f"texts: {{{{ list {calls} | toJson }}}}".encode(),
        }
        try:
            output = self.draft.space.renderer.render(files, ("helm", "template", "."))
        except NotRendered as why:
            reason = f"its Go template was not evaluated: {why.reason}"
            raise NotRendered(
                reason, why.fix or _APPSET_FIX_HINT, UnreadReason.UNAVAILABLE
            ) from None
        return list(json.loads(output.partition("\ntexts: ")[2]))


def _generator_type(generator: Document) -> str:
    return next((str(key) for key in generator.item.value if key != "selector"), "empty")


def _parse_parameters(text: str, name: str) -> Iterator[_Parameters]:
    for _, item in parse_documents(text, name):
        data = item.plain()
        yield from (e for e in (data if isinstance(data, list) else [data]) if isinstance(e, dict))


def _normalize_dns_name(name: str) -> str:
    return re.sub(r"[^-a-z0-9.]", "-", name.lower()).strip("-.")


def _flatten_parameters(value: Any, prefix: str = "") -> dict[str, str]:
    if not isinstance(value, dict | list):
        return {prefix[:-1]: format_parameter_value(value)}
    items = value.items() if isinstance(value, dict) else enumerate(value)
    return {
        k: v for key, each in items for k, v in _flatten_parameters(each, f"{prefix}{key}.").items()
    }


def _without_empty(value: Any) -> Any:
    return {k: _without_empty(v) for k, v in value.items() if v} if type(value) is dict else value


def _map_strings(value: Any, change: Callable[[str], Any]) -> Any:
    if isinstance(value, dict):
        return {change(key): _map_strings(each, change) for key, each in value.items()}
    if isinstance(value, list):
        return [_map_strings(each, change) for each in value]
    return change(value) if isinstance(value, str) else value


def _selector_matches(selector: Document, labels: dict[str, str]) -> bool:
    for each in selector.each("matchExpressions"):
        value, operator = labels.get(each.get("key")), each.get("operator")
        holds = value in each.get("values", []) if operator.endswith("In") else value is not None
        # NotIn and DoesNotExist negate In and Exists.
        if holds == ("Not" in operator):
            return False
    return all(
        labels.get(k) == format_parameter_value(v)
        for k, v in selector.get("matchLabels", {}).items()
    )
