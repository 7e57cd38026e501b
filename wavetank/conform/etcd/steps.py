"""What a sequence is made of: requests, and what is done with the servers in between."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.requests import Request
from wavetank.model.etcd.watch_stream import WatchRequest
from wavetank.model.sorts import MemberId


@frozen
class Wait:
    """So many ``seconds`` pass."""

    seconds: int

    def sentence(self) -> str:
        """``wait 2 s``."""
        return f"wait {self.seconds} s"


@frozen
class TurnTo:
    """From now on ``member`` is asked; one that was added and does not run yet is started."""

    member: MemberId

    def sentence(self) -> str:
        """``turn to member 2``."""
        return f"turn to member {self.member}"


Step = Request | WatchRequest | Wait | TurnTo
"""One of them. After ``Authenticate`` the calls are that user's; if it is refused, nobody's."""

OWN_URL, FREE_URL = "(that of member 1)", "(a free port)"
"""In the place of an address that is known only once the servers run."""
