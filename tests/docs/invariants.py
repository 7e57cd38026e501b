"""The page on what the API promises, and which invariants ask for it.

``python -m tests.docs.invariants`` writes it. An invariant says in its source which promises it is
about, in brackets.
"""

import re
from collections.abc import Iterator

from tests.paths import ROOT
from wavetank.extensions import invariants_for
from wavetank.worlds import layer_named

PAGE = ROOT / "docs" / "invariants.md"

HEAD = """\
# What is promised, and who asks for it

What clients may rely on of the API server, of watches and of the election of leaders, a line each, with the invariants that ask for it after every step. `wavetank invariants` has all of them, with their sources.

An invariant with *(broken by ...)* is false of real Kubernetes: it is asked only where that anomaly is hunted (`wavetank hunt --defect K1`), and a weaker one holds beside it.
"""  # noqa: E501

PROMISES = {
    "The API server": {
        "STORE-1": "The revision grows with every write, and never goes back",
        "STORE-2": "What an API server shows is a state that etcd has had",
        "API-1": "A resourceVersion stands for one state of an object",
        "API-2": "Of two updates of one version one is refused",
        "API-3": "No update is lost: each is made of what was there just before",
        "API-4": "A read shows what was written before it, or what its version asks for",
        "API-5": "Identity never changes; the generation counts changes of the spec, and status "
        "and spec are written apart",
        "API-6": "A deletion is not taken back, and waits for finalizers and the time to end",
        "API-7": "No uid is given twice",
        "API-8": "A pod gets its node once, and none on its way out",
        "POD-1": "A pod that has ended stays so",
        "POD-2": "Restarts are counted, not forgotten",
        "ADM-1": "What is there was let in by admission",
        "ADM-LIVE": "What is wanted comes to be, whoever has a say in it",
        "DEL-1": "Who deletes what he has seen deletes nothing else",
    },
    "Watches and informers": {
        "WATCH-1": "The events of a watch are in order",
        "WATCH-2": "None is left out, none comes twice",
        "WATCH-3": "A bookmark comes after the events that it speaks of",
        "INF-1": "An informer does not go back while its process lives",
        "INF-2": "What handlers are told adds up to what the informer has",
        "INF-3": "In the end an informer shows what there is",
        "INF-4": "What has vanished meanwhile is told once",
        "ID-1": "What bears the name of an old object is not taken for it",
        "LVL-1": "Missed events do not change where it ends",
        "CRASH-1": "Nor does a crash between two writes",
    },
    "The election of leaders": {
        "LEAD-1": "One process of a component leads at any time",
        "LEAD-1b": "The same while answers take no more than three seconds",
        "LEAD-2": "A Lease counts its holders",
        "LEAD-3": "Who has lost the Lease writes nothing",
        "LEAD-4": "Somebody comes to lead",
    },
}
"""By section: what is promised, by the name that invariants have for it."""


def askers() -> dict[str, list[str]]:
    """By promise, the invariants that ask for it, in the words of the page."""
    found: dict[str, list[str]] = {}
    for each in invariants_for(layer_named("served"), None):
        of = f" *(broken by {each.anomaly})*" if each.anomaly else ""
        for names in re.findall(r"\[([^\]]+)\]", each.source):
            for name in names.split(", "):
                found.setdefault(name, []).append(f"`{each.name}`{of}")
    return found


def _lines() -> Iterator[str]:
    found = askers()
    for section, promises in PROMISES.items():
        yield f"\n## {section}\n"
        yield "| promise | asked by |"
        yield "| --- | --- |"
        for name, promise in promises.items():
            yield f"| {promise} | {', '.join(sorted(found[name]))} |"


def page() -> str:
    """The whole page. Raises ``KeyError`` with a promise that nobody asks for."""
    return HEAD + "\n".join(_lines()) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page())
