"""Decides which files Helm leaves out of a chart (``pkg/ignore/rules.go`` in helm/helm).

The rules differ from Git's. The first rule that ignores a path decides, and a rule that begins
with ``!`` ignores every path that it does *not* match. ``LoadDir`` does not enter an ignored
directory.
"""

from __future__ import annotations

import re
from fnmatch import fnmatchcase
from itertools import accumulate

from attrs import frozen

from wavetank.manifests.file_tree import FileTree

IGNORE_FILE_NAME = ".helmignore"

_GO_SYNTAX = re.compile(r"\\(?P<escaped>.)|\[(?P<negation>\^?)(?P<members>(?:\\.|[^\]\\])+)\]")


@frozen
class HelmIgnore:
    """The ``rules`` of one chart."""

    rules: tuple[str, ...]

    @classmethod
    def of_chart(cls, tree: FileTree, folder: str) -> HelmIgnore:
        """Read the rules of the chart in a directory. Helm itself reports an invalid rule."""
        content = tree.read_or_empty(f"{folder}/{IGNORE_FILE_NAME}")
        lines = map(str.strip, content.decode("utf-8-sig", errors="replace").split("\n"))
        return cls(tuple(each for each in lines if each and not each.startswith("#")))

    def ignored_part(self, file: str) -> str:
        """Return the first ignored directory above a file, or the file if it is ignored, or "".

        Paths are relative to the chart, and have slashes.
        """
        for path in accumulate(file.split("/"), "{}/{}".format):
            if any(_ignores(rule, path, is_directory=path != file) for rule in self.rules):
                return path
        return ""


def _ignores(rule: str, path: str, is_directory: bool) -> bool:
    pattern = rule.removeprefix("!").removesuffix("/")
    names = path.split("/") if "/" in pattern else path.split("/")[-1:]
    parts = [_GO_SYNTAX.sub(_as_fnmatch, each) for each in pattern.removeprefix("/").split("/")]
    matches = (
        (is_directory or not rule.endswith("/"))
        and len(names) == len(parts)
        and all(map(fnmatchcase, names, parts, strict=True))
    )
    return matches != rule.startswith("!")


def _as_fnmatch(found: re.Match[str]) -> str:
    """Translate an escape or a character class of Go's ``filepath.Match``."""
    if found["escaped"]:
        return f"[{found['escaped']}]" if found["escaped"] in "*?[" else found["escaped"]
    members = re.sub(r"\\(.)", r"\1", found["members"])
    if members.startswith("!"):  # an ordinary member in Go
        members = f"{members[1:]}!"
    if members == "!" and not found["negation"]:
        return members
    return f"[!{members}]" if found["negation"] else f"[{members}]"
