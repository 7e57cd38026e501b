"""Since when a controller knows of something, for its memory.

A bare number there would not be known for a time: the form of the world would stay the same while
the controller waits, and that is a livelock.
"""

from attrs import frozen

from wavetank.model.sorts import Moment


@frozen
class Noticed:
    """``at``: seconds on the controller's own clock."""

    at: Moment
