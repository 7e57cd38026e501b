"""Fills in the templates of an ApplicationSet, as ``Render.Replace`` of Argo CD does.

Helm evaluates Go templates, because it has almost the same functions. It has no option for missing
keys, so the templates are rewritten to behave as they do in Argo CD.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from functools import partial
from typing import Any

from attrs import frozen

from wavetank.core.errors import did_you_mean, truncate_name
from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.repository.argo_cd import format_parameter_value
from wavetank.manifests.repository.helm import to_yaml_bytes
from wavetank.manifests.repository.renderer import NotRendered, Renderer
from wavetank.manifests.secret_values import may_be_credential
from wavetank.manifests.unread import UnreadReason
from wavetank.model.json_data import map_strings

Parameters = dict[str, Any]

GENERATE_FIX_HINT = (
    "save the output of `argocd appset generate -o yaml`, and --exclude the ApplicationSet"
)

_PLACEHOLDER = re.compile(r"\{\{\s*([^{}]*?)\s*}}")
_LITERAL = r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|`[^`]*`|'(?:\\.|[^'\\])+'"""
_ACTION = re.compile(rf"""\{{\{{(?:{_LITERAL}|[^"`'/])*?}}}}""", re.DOTALL)
_TOKEN = re.compile(
    rf"{_LITERAL}|(?<![\w.)$])(?:(?P<base>\$\w*)?(?P<fields>(?:\.[^\W\d]\w*)+)|(?P<word>\w+))",
    re.DOTALL,
)
_COMMAND_TOKEN = re.compile(
    rf"{_LITERAL}|(?<![\w.$])slugify\b|\(|(?P<end>[|)]|(\s-)?}}}}$)", re.DOTALL
)
_STRING_MAP_INDEX = re.compile(r"\bindex(?= +\$?\.metadata\.(labels|annotations) )")
_HELM_ONLY_FUNCTIONS = (
    *("include", "tpl", "required", "lookup"),
    *("toToml", "fromToml", "toYamlPretty", "fromJsonArray"),
)
_HELPERS = """
{{- define "normalize" }}
  {{- $name := regexReplaceAll "[^-a-z0-9.]" (lower .) "-" }}{{ trunc 253 $name | trimAll "-." }}
{{- end }}
{{- define "slugify" }}
  {{- $limit := ternary (first .) 50 (gt (len .) 1) | int }}
  {{- $keepsWords := or (lt (len .) 3) (index . 1) }}
  {{- $slug := include "normalize" (last .) }}
  {{- if not $keepsWords }}{{ $slug = trunc $limit $slug }}{{ end }}
  {{- $slug = regexReplaceAll "[-.]+" $slug "-" | trimAll "-" }}
  {{- if and (gt $limit 0) (gt (len $slug) $limit) }}
    {{- $slug = regexReplaceAll "-[^-]*$" (trunc (add1 $limit | int) $slug) "" | trunc $limit }}
  {{- end }}
  {{- $slug }}
{{- end }}
{{- define "require" }}
  {{- $value := first . }}
  {{- $path := "" }}
  {{- range rest . }}
    {{- $path = print $path "." . }}
    {{- if kindIs "map" $value }}
      {{- if not (hasKey $value .) }}{{ fail (print "no entry for " $path) }}{{ end }}
      {{- $value = get $value . }}
    {{- end }}
  {{- end }}true
{{- end }}
"""


class MissingKey(NotRendered):
    """A template uses a parameter that is not set, and ``missingkey=error`` forbids that."""

    def __init__(self, key: str, parameters: Parameters) -> None:
        flat = flatten_parameters(parameters)
        names = (flat[each] for each in ("path.path", "name") if each in flat)
        others = (value for name, value in flat.items() if not may_be_credential(name, value))
        element = truncate_name(next(names, next(others, "")))
        super().__init__(
            f"its template uses {key}, which the generator does not set for {element!r}, and "
            f"goTemplateOptions has missingkey=error{did_you_mean(key, (f'.{e}' for e in flat))}",
            'set that parameter, or give it a default with dig, as in {{ dig "tag" "latest" . }}',
        )


@frozen
class TemplateEngine:
    """Evaluates templates. ``is_strict``: a Go template fails on a missing key."""

    renderer: Renderer
    uses_go_templates: bool
    is_strict: bool

    def fill(self, template: Any, parameter_sets: Sequence[Parameters]) -> list[Any]:
        """Evaluate all strings of a value, once for each set. Raises ``NotRendered``."""
        found: dict[str, None] = {}
        map_strings(template, lambda text: found.setdefault(text) if "{{" in text else None)
        texts = list(found)
        rows = [[self._substitute(text, each) for text in texts] for each in parameter_sets]
        evaluated: Sequence[Sequence[str | None]] = rows
        if any(None in row for row in rows):
            evaluated = self._evaluate(texts, parameter_sets)
        results = (dict(zip(texts, row, strict=True)) for row in evaluated)
        return [map_strings(template, partial(_replaced, each)) for each in results]

    def _substitute(self, text: str, parameters: Parameters) -> str | None:
        """Replace plain references to parameters. Return None if the text needs Helm."""
        if not self.uses_go_templates:
            return _PLACEHOLDER.sub(lambda tag: parameters.get(tag[1], tag[0]), text)
        parts = _PLACEHOLDER.split(text)  # the references are at the odd positions
        is_plain = all(re.fullmatch(r"(\.[^\W\d]\w*)+", each) for each in parts[1::2])
        if not is_plain or any("{{" in e or e.endswith("{") for e in parts[::2]):
            return None
        for position in range(1, len(parts), 2):
            value: Any = parameters
            for key in parts[position].split(".")[1:]:
                if self.is_strict and isinstance(value, dict) and key not in value:
                    raise MissingKey(parts[position], parameters)
                value = value.get(key) if isinstance(value, dict) else None
            # Go reads numbers as floats, and prints large ones with an exponent.
            if not (isinstance(value, str) or (isinstance(value, int) and abs(value) < 10**6)):
                return None
            parts[position] = format_parameter_value(value)
        return "".join(parts)

    def _evaluate(self, texts: list[str], parameter_sets: Sequence[Parameters]) -> list[list[str]]:
        """Evaluate Go templates by rendering them as a temporary Helm chart."""
        defined = "".join(
            f'{{{{define "{n}"}}}}{_ACTION.sub(self._for_helm, text)}{{{{end}}}}'
            for n, text in enumerate(texts)
        )
        calls = " ".join(f'(include "{n}" .)' for n in range(len(texts)))
        row = f"row: {{{{ list {calls} | toJson }}}}"
        chart = {"apiVersion": "v2", "name": "template", "version": "0.0.0"}
        files = {
            "Chart.yaml": to_yaml_bytes(chart),
            "values.yaml": to_yaml_bytes({"given": parameter_sets}),
            "templates/_texts.tpl": (defined + _HELPERS).encode(errors="replace"),
            # With this kind, a comparison of revisions does not defer the chart as unchanged.
            "templates/texts.yaml": (
                f"kind: Application\nrows:{{{{ range .Values.given }}}}\n- {row}{{{{ end }}}}"
            ).encode(),
        }
        try:
            output = self.renderer.render(files, ("helm", "template", "."))
        except NotRendered as why:
            missing = re.search(r"no entry for (\S+)", why.reason)
            if missing and (half := len(parameter_sets) // 2):  # find the set that lacks the key
                self._evaluate(texts, parameter_sets[:half])
                self._evaluate(texts, parameter_sets[half:])
            raise MissingKey(missing[1], parameter_sets[0]) if missing else _failure(why) from None
        return [json.loads(each) for each in output.split("\n- row: ")[1:]]

    def _for_helm(self, action: re.Match[str]) -> str:
        def rewrite(token: re.Match[str]) -> str:
            if token["word"] in _HELM_ONLY_FUNCTIONS:
                raise NotRendered(f"its template calls {token[0]}, which Argo CD does not have")
            if token["word"] == "normalize":
                return 'include "normalize"'
            base = token["base"] or ""
            keys = (token["fields"] or "").split(".")[1:]
            if not keys or (len(base) > 1 and keys[-1][0].isupper()):  # it may call a method
                return token[0]
            if self.is_strict:
                names = " ".join(f'"{each}"' for each in keys)
                return f'(and (include "require" (list {base or "."} {names})) {token[0]})'
            # With parentheses, a key of a missing mapping is missing too, and no error.
            return "(" * (len(keys) - 1) + f"{base}." + ").".join(keys)

        # A missing label is "" in Argo CD, which holds labels in a map of strings.
        return _expand_slugify(_TOKEN.sub(rewrite, _STRING_MAP_INDEX.sub("get", action[0])))


def _expand_slugify(action: str) -> str:
    """Turn ``slugify 20`` into ``list 20 | include "slugify"``: a template has one argument."""
    open_calls = [False]  # for each level of parentheses, whether its command is slugify

    def rewrite(token: re.Match[str]) -> str:
        if token[0] == "slugify":
            open_calls[-1] = True
            return "list"
        if token[0] == "(":
            open_calls.append(False)
        if not token["end"]:
            return token[0]
        was_open = open_calls[-1]
        open_calls[-1] = False
        if token[0] == ")" and len(open_calls) > 1:
            open_calls.pop()
        call_end = ' | include "slugify" ' if was_open else ""
        return call_end + token[0]

    return _COMMAND_TOKEN.sub(rewrite, action)


def _failure(why: NotRendered) -> NotRendered:
    """Reword a template's error. Argo CD shares a syntax error; others may be due to Helm."""
    if found := re.search(r"parse error at \S+ (.*)", why.reason):
        return NotRendered(f"its Go template does not parse: {found[1]}")
    reason = f"its Go template was not evaluated: {why.reason}"
    return NotRendered(reason, why.advice or GENERATE_FIX_HINT, UnreadReason.UNAVAILABLE)


def flatten_parameters(value: Any, prefix: str = "") -> dict[str, str]:
    """Return nested parameters as strings with dotted names, such as ``cluster.name``."""
    return {
        prefix + ".".join(map(str, path)): format_parameter_value(each)
        for path, each in walk_values(value)
        if not isinstance(each, dict | list)
    }


def _replaced(results: dict[str, str | None], text: str) -> str | None:
    return results.get(text, text)
