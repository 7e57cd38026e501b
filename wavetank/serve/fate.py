"""What is out of the ordinary in a run: faults, and things that come late.

Rules of this file: whether something happens to a request, a delivery or a turn follows from the
seed, from what it is, and from how often that was there before; never from the clock. So a client
that does the same again meets the same. What has happened is written down, and a run can be given
such a list instead of a seed: it is shrunk by shortening its list, whatever its clients then do
otherwise.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from fnmatch import fnmatchcase
from hashlib import blake2b

from attrs import define, field, frozen

READS = "GET"
WRITES = "write"
WATCH = "watch"
CONTROLLERS = "controllers"
USER = "user"


@frozen
class Way:
    """One way in which things go otherwise.

    ``what``: its name. ``seconds``: values that it can take, the plainest first. ``words``: how a
    story tells it, with ``{seconds}``. ``is_drawn``: it happens without being asked for by name.
    """

    what: str
    words: str
    seconds: tuple[float, ...] = (0,)
    is_drawn: bool = True


LEADER = Way("leader", "is not answered: etcd loses its leader meanwhile")
"""Where etcd has one."""

_REFUSED = (
    Way("unavailable", "is refused: the API server is unavailable"),
    Way("throttled", "is refused: too many requests"),
)
WAYS: Mapping[str, tuple[Way, ...]] = {
    READS: (
        *_REFUSED,
        Way("slow", "is answered {seconds:g} s late", (2, 20)),
        Way("stale", "reaches an API server that has seen nothing for {seconds:g} s", (120, 600)),
        Way("expired", "is refused: its resourceVersion is too old"),
        Way("unstreamed", "is served as if it had no sendInitialEvents", is_drawn=False),
        LEADER,
    ),
    WRITES: (
        Way(
            "killed",
            "takes effect; the operator is killed before it hears so, and is back after "
            "{seconds:g} s",
            (1, 10, 60),
        ),
        Way(
            "elsewhere",
            "takes effect; the operator is killed, and is back after 1 s at an API server that "
            "has seen nothing for {seconds:g} s",
            (120, 600),
        ),
        *_REFUSED,
        Way("conflict", "is refused: the object has been modified"),
        Way("lost", "takes effect, but the answer is a timeout"),
        Way("slow", "takes effect, the answer is {seconds:g} s late", (2, 20)),
        LEADER,
    ),
    WATCH: (
        Way("late", "come {seconds:g} s late", (2, 20, 60)),
        Way("dropped", "come, and then the watch breaks"),
        Way("doubled", "come twice"),
    ),
    CONTROLLERS: (
        Way("late", "work {seconds:g} s late", (5, 30)),
        Way("node", "go on while a node loses power"),
        Way("collector", "go on, but for the garbage collector, which crashes"),
        Way("server", "go on while the API server restarts: all watches break"),
    ),
    USER: (
        Way("away", "does so while the operator is down, for {seconds:g} s", (10, 90)),
        Way("soon", "does so after {seconds:g} s", (5, 1, 0.05)),
    ),
}
"""What can happen to a request, to the events of a watch, to the controllers' turns, to a user."""

ONE_IN: Mapping[str, int] = {READS: 16, WRITES: 8, WATCH: 8, CONTROLLERS: 16, USER: 3}
"""So many things of a sort to one that goes otherwise, on average."""

MOST = 6
"""Things that go otherwise in one run, at most."""


@frozen
class Oddity:
    """Something went otherwise.

    ``sort``: a key of :data:`WAYS`. ``where``: what it happened to (``PATCH /apis/...``), ``*`` in
    it stands for any text; ``number``: the how-manieth of those. ``what``: the name of its way;
    ``seconds``: how long.
    """

    sort: str
    where: str
    number: int
    what: str
    seconds: float = 0

    @property
    def said(self) -> str:
        """What happened, without saying to what."""
        words = next(way.words for way in WAYS[self.sort] if way.what == self.what)
        return words.format(seconds=self.seconds)

    def sentence(self) -> str:
        """What happened, as one clause."""
        said = self.said
        which = "" if self.number == 1 else f" (number {self.number})"
        match self.sort:
            case "watch":
                return f"events of {self.where}{which} {said}"
            case "controllers":
                return f"the controllers, in their turn number {self.number}, {said}"
            case "user":
                return f"the user, at step {self.number}, {said}"
            case _:
                return f"{self.where}{which} {said}"


FIRST = (
    (WRITES, "killed"),
    (WRITES, "elsewhere"),
    (USER, "away"),
    (WATCH, "late"),
    (WRITES, "lost"),
    (USER, "soon"),
    (WATCH, "dropped"),
    (WRITES, "slow"),
    (WRITES, "conflict"),
    (CONTROLLERS, "late"),
)
"""What is tried on its own before anything is drawn, the most telling first."""


def one_by_one(counts: Mapping[tuple[str, str], int]) -> Iterator[Oddity]:
    """Each thing of a run gone otherwise, alone. ``counts``: how often each was there."""
    for sort, what in FIRST:
        way = next(way for way in WAYS[sort] if way.what == what)
        for (kind, where), times in counts.items():
            for number in range(1, times + 1 if kind == sort else 0):
                if what != "conflict" or where.startswith(("PUT", "PATCH")):
                    yield Oddity(sort, where, number, what, way.seconds[-1])


@define
class Fate:
    """What a run has in store.

    ``seed``: from which it is drawn; or ``given``: exactly these things and no others. ``struck``:
    what has happened so far. ``is_over``: from now on all goes well. ``without``: names of ways
    that are never drawn. ``one_in``: so many things of a sort to one that goes otherwise, on
    average; ``most``: so many in a run.
    """

    seed: int = 0
    given: tuple[Oddity, ...] | None = None
    struck: list[Oddity] = field(factory=list)
    is_over: bool = False
    counts: Counter[tuple[str, str]] = field(factory=Counter)
    without: tuple[str, ...] = (LEADER.what,)
    one_in: Mapping[str, int] = ONE_IN
    most: float = MOST
    _met: Counter[Oddity] = field(factory=Counter)

    def of(self, sort: str, where: str, without: Collection[str] = ()) -> Oddity | None:
        """What happens to the next thing of this kind, None for nothing out of the ordinary.

        ``without``: names of ways that make no sense of it.
        """
        self.counts[sort, where] += 1
        number = self.counts[sort, where]
        if self.is_over:
            return None
        found = None
        if self.given is None:
            found = self._drawn(sort, where, number, {*self.without, *without})
        for each in self.given or ():
            fits = each.sort == sort and each.what not in without
            if fits and fnmatchcase(where, each.where):
                self._met[each] += 1
                found = each if self._met[each] == each.number else found
        if found is not None:
            self.struck.append(found)
        return found

    def _drawn(self, sort: str, where: str, number: int, without: set[str]) -> Oddity | None:
        if len(self.struck) >= self.most:
            return None
        text = f"{self.seed} {sort} {where} {number}"
        drawn = int.from_bytes(blake2b(text.encode(), digest_size=8).digest(), "big")
        drawn, strikes = divmod(drawn, self.one_in[sort])
        if strikes:
            return None
        ways = [way for way in WAYS[sort] if way.is_drawn and way.what not in without]
        if not ways:
            return None
        drawn, choice = divmod(drawn, len(ways))
        way = ways[choice]
        return Oddity(sort, where, number, way.what, way.seconds[drawn % len(way.seconds)])
