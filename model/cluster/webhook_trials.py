"""Trial runs of a client's request, which find the next real webhook to call and change nothing."""

from __future__ import annotations

from wavetank.model.apiserver.admission.recorded_replies import PendingWebhookCall
from wavetank.model.apiserver.atomic_runner import HandlerProgress, run_local_effects
from wavetank.model.apiserver.effects import LocalEffect
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.interface import Observation
from wavetank.model.program import SuspendedProgram, resume_program
from wavetank.model.values import frozen


@frozen
class WebhookNeeded(Observation):
    """A trial stopped at a ``callout`` for which the request has no recorded response."""

    callout: PendingWebhookCall

    def sentence(self) -> str:
        return f"the API server calls a webhook to {self.callout.phase} an object"


def find_next_webhook_call(
    store: Store, cache: WatchCache, handled: HandlerProgress
) -> tuple[WebhookNeeded, ...]:
    """Run a handler on a copy of the store; return the call that it stops at, if any."""
    while isinstance((handled := run_local_effects(handled, cache)).running, SuspendedProgram):
        running = handled.running
        asked: object = running.asked
        if isinstance(asked, PendingWebhookCall):
            return (WebhookNeeded(asked),)
        assert not isinstance(running.asked, LocalEffect)
        store, result = store.do(running.asked)
        handled = HandlerProgress(resume_program(running, result), handled.mint)
    return ()
