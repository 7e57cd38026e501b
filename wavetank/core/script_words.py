"""The words that the script notations share, and the synonyms that each notation keeps.

A standard word is that of the scenario scripts or, where they have none, that of kubectl or the
Kubernetes API. Recordings, traces and the ids of seeds contain a notation's own word, so each
parser translates a standard word into that *stored* word, which is also accepted as a synonym.

``wavetank/selftest/conformance/README.md`` has the same table. A word that only one notation has is
documented at its parser.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import Enum
from functools import cache
from typing import NamedTuple

from wavetank.core.errors import did_you_mean


class Notation(Enum):
    """A script notation. Its value is its name in the manual."""

    SCENARIO = "hunt scenario"
    OPERATOR = "operator script"
    LITERAL = "literal cluster"
    SNAPSHOT = "snapshot"
    CLUSTER = "cluster script"
    SCENE = "scene"
    KUBELET = "kubelet story"
    CASE = "request case"
    FAULT = "fault option"


class Word(NamedTuple):
    """One meaning and its standard word.

    - ``stored``: the notations that have it, each with its stored word.
    - ``arguments``: the number of words that follow it in a command, where that distinguishes it
      from another meaning.
    - ``is_command``: whether it starts a command, or else is an argument or a key.
    """

    standard: str
    meaning: str
    stored: Mapping[Notation, str]
    arguments: int | None = None
    is_command: bool = True


def _word(
    standard: str,
    meaning: str,
    same: str = "",
    *,
    arguments: int | None = None,
    is_command: bool = True,
    **synonyms: str,
) -> Word:
    """Return a word. The notations in ``same`` store it as it is, and the others as a synonym."""
    stored = dict.fromkeys(same.split(), standard) | synonyms
    by_notation = {Notation[name.upper()]: word for name, word in stored.items()}
    return Word(standard, meaning, by_notation, arguments, is_command)


# fmt: off
WORDS = (
    _word("create", "Create an object", "operator", cluster="POST", kubelet="POST", case="POST"),
    _word("get", "Read objects", cluster="GET", kubelet="GET", case="GET"),
    _word("watch", "Watch objects", case="WATCH"),
    _word("update", "Send a whole object", cluster="PUT", kubelet="PUT", case="PUT"),
    _word("edit", "Edit the current objects", "scenario", case="EDIT"),
    _word("patch", "Patch an object", "operator literal",
          scenario="patch_object", cluster="PATCH", kubelet="PATCH", case="PATCH"),
    _word("delete", "Delete an object", "operator literal scene",
          scenario="delete_object", cluster="DELETE", kubelet="DELETE", case="DELETE"),
    _word("with", "The body of a patch", "operator", literal="body", is_command=False),
    _word("terminating", "An object that is being deleted", "snapshot",
          cluster="deleting", scene="deleting", is_command=False),

    _word("settle", "Let the cluster catch up", "scenario", case="WAIT", arguments=0),
    _word("jump", "Let N seconds pass", "scenario", scene="wait", case="WAIT", arguments=1),
    _word("skip_comparison", "Do not compare after this round", cluster="WAIT", arguments=0),

    _word("hold", "Withhold watch events, or pause a process", "scenario",
          cluster="HOLD", scene="lag", case="LAG", fault="late", arguments=1),
    _word("release", "End the hold that its argument names", "scenario",
          cluster="FREE", scene="deliver", case="FOLLOW", arguments=1),
    _word("delay", "Delay a request before the API server handles it", "scenario", scene="hold"),
    _word("suspend_handler", "Pause a request just before its write to etcd", "scenario",
          case="HOLD"),
    _word("release", "Without an argument: let delayed and paused requests continue",
          "scenario scene", case="RELEASE", arguments=0),

    _word("refuse_write", "Reject a request, which has no effect", "scenario",
          cluster="REFUSE", scene="refuse", fault="unavailable"),
    _word("update", "As the verb of the requests to reject or count: updates and patches", "scene",
          cluster="change", is_command=False),
    _word("allow", "Stop rejecting requests", cluster="ALLOW"),
    _word("lose_answer", "Execute a request, and lose its response", "scenario", fault="lost"),
    _word("slow_answer", "Execute a request, and delay its response", "scenario", fault="slow"),
    _word("break_watch", "Close a watch", "scenario", fault="dropped"),
    _word("compact", "Compact etcd", "scenario", case="COMPACT", arguments=0),

    _word("crash", "Crash a process", "scenario kubelet", fault="killed"),
    _word("restart", "Start a process that is down", "scenario", kubelet="start"),
    _word("crash_node", "Cut a node's power", "scenario", kubelet="lose_power", fault="node"),
    _word("crash_server", "Crash an API server", "scenario", fault="server"),
    _word("crash_collector", "Crash the garbage collector", fault="collector"),
)
# fmt: on


@cache
def words_of(notation: Notation, *, is_command: bool = True) -> tuple[Word, ...]:
    """Return the commands that a notation shares, or else its arguments and keys."""
    return tuple(w for w in WORDS if notation in w.stored and w.is_command == is_command)


def stored_word(notation: Notation, word: str, *, is_command: bool = True) -> str:
    """Return the stored word for a standard word. Any other word is returned unchanged."""
    words = words_of(notation, is_command=is_command)
    return next((each.stored[notation] for each in words if each.standard == word), word)


def standard_word(notation: Notation, word: str) -> str:
    """Return the standard word for a stored command. Any other word is returned unchanged."""
    return next((w.standard for w in words_of(notation) if w.stored[notation] == word), word)


def stored_command(notation: Notation, command: str) -> str:
    """Return a command that starts with the stored word, if it started with a standard one."""
    first, *arguments = command.split() or [""]
    for word in words_of(notation):
        if word.standard == first and word.arguments in (None, len(arguments)):
            return command.replace(first, word.stored[notation], 1)
    return command


def unknown_command_hint(notation: Notation, word: str, others: Iterable[str] = ()) -> str:
    """Return the end of an error message that offers standard words, or "" for a known word.

    ``others`` are the notation's further commands. Stored words among them are not offered.
    """
    words = words_of(notation)
    stored = {each.stored[notation] for each in words}
    offered = sorted({each.standard for each in words} | {*others} - stored)
    if word in stored or word in offered:
        return ""
    return f"{did_you_mean(word, offered)}; choose from: {', '.join(offered)}"
