"""The comparison of a run with one in which users create their resources as they are at the end.

An operator is level-triggered, so both should end alike. But some values depend on history by
design, such as a generation in a label. A difference therefore counts only if the value is still
the one that an earlier spec asked for. The exemptions of model controllers apply too.
"""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import Any

from wavetank.invariants.own.exemptions import CURRENT_STATE_FIELDS, RETAINED_KINDS
from wavetank.invariants.served.final_state import (
    ANY,
    MOCK_STATE,
    OPTIONAL,
    Entries,
    count_differences,
    entry_distance,
    pair_up,
)

_IMMUTABLE_FIELDS = ("volumeClaimTemplates", "serviceName", "podManagementPolicy")
"""Fields of a StatefulSet that stay as created. An operator resizes the claims instead."""


def kind_in(name: str) -> str:
    """Return the kind in the name of an entry."""
    return name.partition(" ")[0]


def required_of(fresh: Entries, earlier: Sequence[Entries], found: Entries) -> Entries:
    """Return the expectation that ``found`` misses exactly where it has failed to follow users.

    ``fresh`` and ``earlier`` are the ends of runs that start with the last spec and earlier ones.
    """

    def versions_of(name: str) -> list[Any]:
        entries = (each for run in earlier for each in run if each[1] != OPTIONAL)
        return [content for pattern, content in entries if fnmatchcase(name, pattern)]

    def is_exempt(name: str) -> bool:
        optional = (pattern for pattern, content in fresh if content == OPTIONAL)
        has_history = kind_in(name) in RETAINED_KINDS
        if name == MOCK_STATE:  # it may record history, so it counts only if no edit changed it
            has_history = not any([name, each] in found for each in versions_of(name)[:1])
        return has_history or any(fnmatchcase(name, each) for each in optional)

    pairs, missing, extra = pair_up(
        [each for each in fresh if not is_exempt(each[0])],
        [each for each in found if not is_exempt(each[0])],
        entry_distance,
    )
    required = [[name, OPTIONAL] for name, _ in found if is_exempt(name)]
    for (_, wanted), (name, content) in pairs:
        stale = _stale_parts(_comparable(name, wanted), versions_of(name), content)
        required.append([name, stale if count_differences(stale, content) else ANY])
    for name, content in extra:
        if not versions_of(name):  # perhaps a missing object under another name
            same_kind = [each for each in missing if kind_in(each[0]) == kind_in(name)]
            missing = [each for each in missing if each not in same_kind[:1]]
        if not versions_of(name) or content.get("immutable"):
            required.append([name, ANY])
    return required + [[name, ANY] for name, _ in missing]


def _comparable(name: str, content: Any) -> Any:
    """Return an object's content with placeholders for what may stay as it was created."""
    if not isinstance(content, dict):
        return content
    content = dict(content)
    if "status" in content:
        status = content["status"] if isinstance(content["status"], dict) else {}
        current = {key: it for key, it in status.items() if CURRENT_STATE_FIELDS.fullmatch(key)}
        content["status"] = current or OPTIONAL
    if kind_in(name) == "StatefulSet" and isinstance(content.get("spec"), dict):
        content["spec"] = content["spec"] | dict.fromkeys(_IMMUTABLE_FIELDS, OPTIONAL)
    is_generated = isinstance(data := content.get("data"), dict) and ANY in data.values()
    return (
        ANY if content.get("immutable") or (kind_in(name) == "Secret" and is_generated) else content
    )


def _stale_parts(
    wanted: Any, earlier: Sequence[Any], found: Any, *, is_status: bool = False
) -> Any:
    """Return ``wanted``, with placeholders where ``found`` differs but has no earlier value."""
    if not count_differences(wanted, found):
        return wanted
    if isinstance(wanted, dict) and isinstance(found, dict):
        maps = [each for each in earlier if isinstance(each, dict)]
        return {
            key: OPTIONAL
            if is_status and key not in wanted
            else _stale_parts(
                wanted.get(key),
                [each.get(key) for each in maps],
                found.get(key),
                is_status=key == "status",
            )
            for key in {**wanted, **found}
        }
    if isinstance(wanted, list) and isinstance(found, list):
        items = [item for each in earlier if isinstance(each, list) for item in each]
        pairs, _, surplus = pair_up(wanted, found, count_differences)
        if len(wanted) == len(found):
            return [_stale_parts(one, items, other) for one, other in pairs]
        if any(each in items for each in surplus):
            return wanted
    return wanted if found in earlier else OPTIONAL
