"""Ends a test as undecided if a search cannot repeat the call that it searches.

A search leaves out some steps of a random run, after which Hypothesis may not make the call either.
Only a call that does not recur after *all* of the same steps shows that runs do not repeat.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.stateful.execution.determinism import CallNotRepeated
from wavetank.stateful.execution.last_call import why_last_call_is_not_made
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.searches.inside_calls.plans import last_call_of

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def require_repeated_call(machine: ModelMachine[Any], script: MachineScript, search: str) -> None:
    """Raise ``CallNotRepeated`` unless a new instance makes the last call of a run's steps."""
    call = last_call_of(script)
    if reason := why_last_call_is_not_made(machine, script):
        problem = (
            f"{type(machine).__name__} is undecided: the search of {search} cannot repeat a call "
            f"of {call.rule}, because after the same steps {reason}; let rules and preconditions "
            "depend only on the machine, and create its state in __init__"
        )
        raise CallNotRepeated(hide_in_message(problem))
