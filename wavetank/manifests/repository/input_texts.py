"""Sorts the input of Helm or kustomize into public text, values and credentials."""

from __future__ import annotations

import io
import re
import tarfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.secrets.passwords import CREDENTIAL_NAME, decode_base64, passwords_in
from wavetank.manifests.located_yaml import parse_documents

MAX_SUBCHART_DEPTH = 10

_PUBLIC_CHART_FILE = re.compile(r"templates/.*|(?:Chart|requirements)\.\w+|values\.schema\.json")
_SET_OPTION = re.compile(r"(?s)--set[\w-]*=([^=]*)=(.*)")
_TEMPLATE_MESSAGE = re.compile(r'\{\{[^{}]*?\b(?:required|fail) "([^"]*)"')
_NAME_FIELD = re.compile(
    r"(?i)name(?:space|Prefix|Suffix)?|kind|apiVersion|group|version|(?:field)?paths?"
    r"|resources|bases|components|behavior"
)
_DATA_FIELDS = ("data", "stringData", "valuesInline")
_KEY = re.compile(r"[\w./-]+")
_CREDENTIAL_SECTION = re.compile(r"(?i)(?!existing).*(?:password|secret|token|credential|keys$)")


class InputTexts:
    """What a tool was given. ``secrets`` are the values of Secrets that went into that.

    - ``public``: templates, schemas, keys, file names, and the names of objects.
    - ``values``: all other text.
    - ``credentials``: the values of a Secret, and those that are named like a credential.
    """

    def __init__(
        self, files: Mapping[str, bytes], command: Sequence[str], secrets: Iterable[str]
    ) -> None:
        self.public: set[str] = set()
        self.values: set[str] = set()
        self.credentials: set[str] = set()
        self._embedded: set[tuple[str, str, bool, bool]] = set()
        unpacked = list(unpacked_files(files.items()))
        charts = [name.removesuffix("Chart.yaml") for name, _ in unpacked if "Chart.yaml" in name]
        for name, content in unpacked:
            self.public.add(name)
            text = content.decode(errors="replace")
            in_charts = [name.removeprefix(each) for each in charts if name.startswith(each)]
            if any(map(_PUBLIC_CHART_FILE.fullmatch, in_charts)):
                self.public.add(text)
            elif not (in_charts and name.endswith(".md")):
                key = name.rpartition("/")[2]
                self._add(_collections_in(text) or text, key, not in_charts and "values" not in key)
        for argument in command:
            if found := _SET_OPTION.match(argument):
                self._add({found[1]: found[2]}, "")
            else:
                self.public.add(argument)
        self._add(list(secrets), "", is_secret=True)
        # A patch, a configuration file or the value of a Secret may hold further fields.
        for text, key, has_names, is_secret in list(self._embedded):
            self._add(_collections_in(text), key, has_names, is_secret)

    def _add(self, data: Any, key: str, has_names: bool = False, is_secret: bool = False) -> None:
        """Add the value of a field. With ``has_names``, it is a manifest or a kustomization."""
        if isinstance(data, list):
            self.credentials.update(passwords_in([e for e in data if isinstance(e, str)]))
            for each in data:
                self._add(each, key, has_names, is_secret)
        elif isinstance(data, dict):
            is_secret |= data.get("kind") == "Secret" or bool(_CREDENTIAL_SECTION.match(key))
            for name, each in data.items():
                # YAML also finds keys in free text, and in an unquoted password in braces.
                if _KEY.fullmatch(name) and not (is_secret and each is None):
                    self.public.add(name)
                else:
                    self._add(name, "", is_secret=is_secret)
                label = str(data.get("name", key)) if name == "value" else name
                self._add(each, label, has_names and name not in _DATA_FIELDS, is_secret)
        elif has_names and _NAME_FIELD.fullmatch(key) and not re.search(r"[\s=]", str(data)):
            self.public.add(str(data))
        elif data is not None and not isinstance(data, bool):
            text = str(data).strip()
            self.values.add(text)
            self.public.update(_TEMPLATE_MESSAGE.findall(text))
            self.credentials.update(passwords_in(text))
            if is_secret or CREDENTIAL_NAME.match(key):
                self.credentials.update((text, decode_base64(text)))
            self._embedded.add((text, key, has_names, is_secret))


def _collections_in(text: str) -> list[Any]:
    """Return the mappings and lists that a text holds as YAML."""
    with suppress(BadInput):
        if re.search(r':\s|":', text):
            documents = (each.plain() for _, each in parse_documents(text, "", is_stream=False))
            return [each for each in documents if isinstance(each, dict | list)]
    return []


def unpacked_files(
    files: Iterable[tuple[str, bytes]], depth: int = 0
) -> Iterator[tuple[str, bytes]]:
    """Yield the files, with its members in place of each packaged chart that is not too deep."""
    for name, content in files:
        if not name.endswith(".tgz") or depth > MAX_SUBCHART_DEPTH:
            yield name, content
            continue
        with suppress(tarfile.TarError, EOFError), tarfile.open(fileobj=io.BytesIO(content)) as tar:
            for each in tar:
                if file := each.isfile() and tar.extractfile(each):
                    yield from unpacked_files([(each.name, file.read())], depth + 1)
