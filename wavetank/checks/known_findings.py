"""The accepted findings of hunts, and the writing of acceptances to the configuration file.

A finding of a hunt has an id such as ``operator/INVARIANT/TRIGGER``. It has no number that changes
from run to run, so that accepting it hides neither more nor less than that trigger.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import yaml
from attrs import frozen

from wavetank.core.errors import BadInput
from wavetank.core.files.temporary_files import replace_atomically
from wavetank.engine.acceptance.config_file import ACCEPT_VERSION, read_config
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.manifests.fixes.yaml_text import change_document


@frozen
class KnownFindings:
    """The ``acceptances`` for one kind of hunt, whose ids begin with ``gate`` and a slash."""

    gate: str
    acceptances: tuple[Acceptance, ...] = ()

    @classmethod
    def of(cls, gate: str, acceptances: Iterable[Acceptance]) -> KnownFindings:
        """Return the acceptances that are for this kind of hunt."""
        return cls(gate, tuple(each for each in acceptances if each.gate == gate))

    def acceptance_of(self, finding_id: str) -> Acceptance | None:
        """Return the entry that accepts a finding, or None if the finding is new."""
        return next((each for each in self.acceptances if _matches(finding_id, each.id)), None)

    def unused(self, found: Collection[str]) -> list[Acceptance]:
        """Return the entries that accept none of these ids."""
        return [e for e in self.acceptances if not any(_matches(each, e.id) for each in found)]


def _matches(finding_id: str, pattern: str) -> bool:
    return fnmatchcase(finding_id, pattern.replace("[", "[[]"))  # an id may name a list item


def write_acceptances(path: Path, acceptances: Sequence[Acceptance]) -> int:
    """Add entries to a configuration file or create it, and return how many were new.

    Its other settings and its comments stay. Raises ``BadInput``, and then leaves it unchanged.
    """
    present = {each.key for each in read_config(path).accept} if path.exists() else set()
    new = {each.key: _entry_of(each) for each in acceptances if each.key not in present}
    if not new:
        return 0
    try:
        text = path.read_bytes().decode() if path.exists() else ""
        mark = "\ufeff" if text.startswith("\ufeff") else ""
        newline = next((each for each in ("\r\n", "\n", "\r") if each in text), "\n")
        text = text.removeprefix(mark).replace(newline, "\n")
        changed = _with_entries(text, [new[key] for key in sorted(new)])
        mode = path.stat().st_mode if path.exists() else 0o644
        replace_atomically(path.resolve(), mark + changed.replace("\n", newline), mode)
    except OSError as error:
        raise BadInput(f"{path}: cannot be written: {error.strerror}") from None
    except ValueError, yaml.YAMLError:
        raise BadInput(
            f"{path}: cannot add to this file; save it as UTF-8, without anchors, aliases and "
            "comments in an empty list"
        ) from None
    return len(new)


def _entry_of(acceptance: Acceptance) -> dict[str, str]:
    keys = ("id", "object", "trigger", "reason")
    return {key: value for key in keys if (value := getattr(acceptance, key))}


def _with_entries(text: str, entries: list[dict[str, str]]) -> str:
    old: dict[str, Any] = yaml.safe_load(text) or {}
    # A higher version than the entries need would lock out the users of an earlier release.
    version = max(old.get("version", ACCEPT_VERSION), ACCEPT_VERSION)
    wanted = {"version": version} | old
    wanted |= {"version": version, "accept": [*(old.get("accept") or ()), *entries]}
    root: Any = yaml.compose(text, yaml.SafeLoader)
    line = root.start_mark.line + 1 if old else 1
    changed = change_document(text, line, old, wanted, allow_unicode=True)
    if yaml.safe_load(changed) != wanted:
        raise ValueError("the edit has changed another value")
    if any(each not in changed for each in re.findall(r"(?<!\S)#.*\w", text)):
        raise ValueError("the edit has removed a comment")
    return changed
