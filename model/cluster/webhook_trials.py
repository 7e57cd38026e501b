"""Trial runs of a client's request, which find the next real webhook to call and change nothing."""

from __future__ import annotations

from wavetank.model.apiserver.admission.recorded_replies import Callout
from wavetank.model.apiserver.atomic_runner import Handled, ask_itself
from wavetank.model.apiserver.effects import AskOfItself
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.interface import Observation
from wavetank.model.program import Waiting, resume
from wavetank.model.values import frozen


@frozen
class WebhookNeeded(Observation):
    """A trial stopped at a ``callout`` for which the request has no recorded response."""

    callout: Callout

    def sentence(self) -> str:
        return f"the API server calls a webhook to {self.callout.phase} an object"


def tried(store: Store, cache: WatchCache, handled: Handled) -> tuple[WebhookNeeded, ...]:
    """Run a handler on a copy of the store; return the call that it stops at, if any."""
    while isinstance((handled := ask_itself(handled, cache)).running, Waiting):
        running = handled.running
        asked: object = running.asked
        if isinstance(asked, Callout):
            return (WebhookNeeded(asked),)
        assert not isinstance(running.asked, AskOfItself)
        store, result = store.do(running.asked)
        handled = Handled(resume(running, result), handled.mint)
    return ()
