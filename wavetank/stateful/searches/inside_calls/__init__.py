"""The search inside a call: turns, pauses, faults, kills, lost replies, late writes and delays.

It offers *plans* (``plans.py``) to the engine. ``starts.py`` chooses the calls, ``player.py`` plays
one plan, and ``children.py`` lists those that follow from the log of that run. ``search.py`` keeps
them in queues, and ``counting.py`` records them for the summary.

The timelines of a fixed cluster inject single faults into the calls that they open. There, this
search adds only what involves clients, and the calls that only a random run reaches.
"""

from wavetank.stateful.searches.inside_calls.search import failure_after_run, inside_call_searches
from wavetank.stateful.searches.inside_calls.stored_plans import repeat_inside_call

__all__ = ["failure_after_run", "inside_call_searches", "repeat_inside_call"]
