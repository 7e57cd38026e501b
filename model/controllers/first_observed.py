"""Timestamp wrapper for a controller's memory: when the controller first observed something.

A bare number would not be recognized as a time. The state's canonical form would then stay the same
while the controller waits, which looks like a livelock.
"""

from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen


@frozen
class FirstObserved:
    """The time of an observation: ``at``, in seconds on the controller's own clock."""

    at: Moment
