"""Plays the runs that the searches of one test offer, in turns and from one budget.

A search only offers its next run. The engine chooses among the offers, skips a plan that has been
played, charges the run's work, and counts it. Nothing here reads a clock, so the order depends only
on the results of the runs.

The search that has used the least of its share has the next turn, so each begins early. A run of
the *core* is played whatever it costs. Any other is a *sample*, and needs budget. The longer a
search has shown nothing new, the more each of its samples is charged.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from heapq import merge
from itertools import count
from math import inf
from operator import itemgetter
from typing import Any, Never

from attrs import define, field, frozen

from wavetank.core.output.brief import with_brief
from wavetank.engine.progress import showing_turn
from wavetank.invariants.plurals import format_count

BUDGET_BESIDE_CORE = 0.3
"""The fraction of the budget that may be spent before the core has ended. Many samples extend a run
of the core, and those of its last runs need budget too.
"""

BUDGET_KEPT = 0.1
"""The fraction of the budget that is kept for the background searches, some of which begin last."""

PATIENCE = 0.1
"""The fraction of all work so far after which a search that shows nothing new pays double."""

HEAD_START = 1_500
"""The small steps that the core takes, for each unit of its share, before the samples begin. Its
failures have the simplest causes.
"""


@frozen
class Played[F_co]:
    """How a run has ended: its ``failure``, if any, and its ``work``, in small steps.

    ``shown`` has the situations that it has reached, or is None if its search records none. A batch
    that cannot be interrupted, such as one of Hypothesis, has several ``runs``.
    """

    failure: F_co | None = None
    work: float = 0
    shown: frozenset[Hashable] | None = None
    runs: int = 1


@frozen
class Offer[F_co]:
    """A run that the engine may ``play``. It plays no ``plan`` twice, and None is no plan.

    If workers may play it, ``upcoming`` yields what they need for this run and the following ones.
    """

    play: Callable[[], Played[F_co]]
    is_core: bool = False
    plan: Hashable = None
    upcoming: Callable[[], Iterator[Any]] | None = None


@define(eq=False)
class Search[F_co]:
    """One way to look for a failure, with a ``title`` for the status line.

    - ``offers``: yields None while it waits for another search. It is resumed after its last offer
      has been played or skipped, which may be never for a sample.
    - ``share``: its weight among the searches. It is also the fraction of the budget at which its
      samples end, so a search of little weight does not take all that the others leave.
    - ``begins_after``: the small steps that a search with a share of 1 takes before this one's
      first turn. With infinity, it begins when no other search has a run left.
    """

    title: str
    offers: Iterator[Offer[F_co] | None]
    share: float = 1
    begins_after: float = 0


@define(eq=False)
class _Account:
    """What a ``search`` has used, and its ``offer`` if that is known.

    ``charged`` is the price of its runs, and ``stale`` the work since one has shown anything new.
    """

    search: Search[Any]
    offer: Offer[Any] | None = None
    charged: float = 0
    stale: float = 0

    def turn_after(self, work: float) -> float:
        """Return how far all searches have got when this one is due for that much more work."""
        return self.search.begins_after + (self.charged + work) / self.search.share


@define
class _Record:
    """The ``plans`` that have been played, what they have ``shown``, and their totals."""

    plans: set[Hashable] = field(factory=set)
    shown: set[Hashable] = field(factory=set)
    runs: int = 0
    work: float = 0

    @property
    def mean_work(self) -> float:
        return max(self.work / max(self.runs, 1), 1)


class Engine:
    """Plays searches, whose samples share a ``budget`` of work. ``patience`` scales ``PATIENCE``.

    The unit of work is the *small step*: one checked transition of a cluster, such as a delivered
    event or a controller's request. A compound action has many. All other effort, such as a cached
    step or a client library's computation, is charged as the small steps that would take as long.

    The ``background`` searches take turns with all others. They report a failure by raising it.
    """

    def __init__(
        self, budget: float, background: Sequence[Search[Never]] = (), patience: float = 1
    ) -> None:
        self._budget = budget
        self._patience = patience * PATIENCE
        self._background = background
        self._accounts: dict[Search[Any], _Account] = {}
        self._active: list[_Account] = []  # the background's, and those of the present `play`
        self._record = _Record()
        self._spent_on_samples = 0.0

    def play[F](self, searches: Sequence[Search[F]]) -> F | None:
        """Return the first failure, or None once none of these searches may play a further run.

        The sequence may grow meanwhile. Another call with it continues after the failure.
        """
        while (account := self._next_account(searches)) is not None:
            failure: F | None = self._play_offer(account)
            if failure is not None:
                return failure
        return None

    def restore_budget(self) -> None:
        """Give a whole budget to searches that replace the earlier ones, as on a wider slice."""
        self._spent_on_samples = 0

    def upcoming(self) -> Iterator[Any]:
        """Yield what workers need for the runs that will probably be played, the next one first."""
        work = self._record.mean_work
        left = self._budget - self._spent_on_samples
        forecasts = (self._forecast(each, work) for each in self._active)
        for _, is_core, run in merge(*forecasts, key=itemgetter(0)):
            if not is_core:
                left -= work
            if is_core or left > -work:
                yield run

    def _forecast(self, account: _Account, work: float) -> Iterator[tuple[float, bool, Any]]:
        offer = account.offer
        if offer is None or offer.upcoming is None:
            return
        price = self._price(account, work)
        for earlier, run in zip(count(), offer.upcoming()):
            if not offer.is_core and account.charged + earlier * price >= self._share_of_budget(
                account
            ):
                return
            yield account.turn_after(work + earlier * price), offer.is_core, run

    def _next_account(self, searches: Sequence[Search[Any]]) -> _Account | None:
        """Return the account whose turn it is, or None if none of ``searches`` may play."""
        own = [self._account_of(each) for each in searches]
        self._active = list(dict.fromkeys(map(self._account_of, (*self._background, *searches))))
        will_background_follow = bool(self._background) and searches is not self._background
        limit = self._budget * (1 - BUDGET_KEPT) if will_background_follow else self._budget
        if any(self._may_play(account, limit) for account in own):
            return self._first_in_turn(limit)
        has_grown = len(searches) != len(own)  # a search may add others when asked for an offer
        return self._next_account(searches) if has_grown else None

    def _first_in_turn(self, limit: float) -> _Account:
        """Return the active account that may play, and has used the least of its share."""
        work = self._record.mean_work
        in_turn = sorted(self._active, key=lambda account: account.turn_after(work))
        for account in in_turn:
            begins_last = account.search.begins_after == inf
            if not begins_last and self._may_play(account, BUDGET_BESIDE_CORE * self._budget):
                return account
        # The core has nothing to play, so the rest of the budget and the last searches are free.
        return next(each for each in in_turn if self._may_play(each, limit))

    def _account_of(self, search: Search[Any]) -> _Account:
        if search not in self._accounts:
            self._accounts[search] = _Account(search)
        return self._accounts[search]

    def _may_play(self, account: _Account, limit: float) -> bool:
        """Return whether a search has an offer of the core, or a sample within a ``limit``."""
        if (offer := self._fetch_offer(account)) is None:
            return False
        is_within_share = account.charged < self._share_of_budget(account)
        return offer.is_core or (is_within_share and self._spent_on_samples < limit)

    def _fetch_offer(self, account: _Account) -> Offer[Any] | None:
        """Return a search's pending offer. Without one, ask it for a plan that is not played."""
        while account.offer is None:
            if (offer := next(account.search.offers, None)) is None:
                return None
            if offer.plan not in self._record.plans:
                account.offer = offer
        return account.offer

    def _play_offer(self, account: _Account) -> Any:
        offer = account.offer
        assert offer is not None
        record = self._record
        if offer.plan in record.plans:  # another search has played it since it was offered
            account.offer = None
            return None
        if offer.plan is not None:
            record.plans.add(offer.plan)
        with showing_turn(partial(self._describe, account.search)) as count_at_least:
            played = offer.play()
            count_at_least(played.runs)
        account.offer = None
        record.runs += played.runs
        record.work += played.work
        if played.shown is None or not played.shown <= record.shown:
            record.shown |= played.shown or set()
            account.stale = 0
        else:
            account.stale += played.work
        if offer.is_core:
            account.charged += played.work
        else:
            price = self._price(account, played.work)
            self._spent_on_samples += price
            account.charged += price
        return played.failure

    def _price(self, account: _Account, work: float) -> float:
        return work * (1 + account.stale / max(self._patience * self._record.work, 1))

    def _share_of_budget(self, account: _Account) -> float:
        return account.search.share * self._budget

    def _describe(self, search: Search[Any], played: int) -> str:
        runs = format_count(played, "run")
        if self._budget > 0:
            runs += f", {min(self._spent_on_samples / self._budget, 1):.0%} of the budget"
        return with_brief(f"{runs}; {search.title}", runs)
