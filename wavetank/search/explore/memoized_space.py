"""Generic state space that memoizes each transition on the parts of the state that it reads.

``Model.parts`` defines how a state is split into parts; the remainder is its *frame*. Monitors and
ghost variables are two more parts. A search state is encoded as one integer, with a bit field for
the id of each part's value, so a transition is an integer delta. A step and its invariants are
first evaluated with a placeholder for every part. Each part that they access is then filled in, and
they are evaluated again. The table for an action is therefore a decision tree that tests one part
at each level.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action, Rule
from wavetank.model.memo_table import MemoTable
from wavetank.search.explore.fingerprints import Fingerprinter, Interner
from wavetank.search.explore.placeholders import PlaceholderAccessed, placeholder_for
from wavetank.search.explore.space import ReductionFailed, SearchProblem, StateSpace, ViolationFound
from wavetank.search.explore.state_parts import PartPath, StateSplitter
from wavetank.search.explore.symmetry import (
    PermutationHashLayout,
    SymmetryPermutations,
    check_symmetry,
)
from wavetank.search.explore.unoptimized_space import SearchState, UnoptimizedStateSpace

FIELD_BITS = 32

MAX_GUARD_PARTS = 3
MAX_STEP_PARTS = 10
"""Maximum number of parts in the memo key of a guard and of a step. One that reads more is
evaluated every time, because cache hits would be rare.
"""

NOT_MEMOIZED: Any = sentinel("NOT_MEMOIZED")
MEMO_MISS: Any = sentinel("MEMO_MISS")


class MemoTreeNode(NamedTuple):
    """A decision tree node: it tests the part in ``field``; ``then`` maps value ids to subtrees."""

    field: int
    then: dict[int, Any]


class MemoizedSpace(StateSpace):
    """State space of any model, encoded as integers: symmetry lanes, then frame, then parts.

    A ``place`` is a search state, usually in its encoded form. A *lane* holds the state's hash
    under one symmetry permutation.

    - ``plain``: the unoptimized space, which runs the model's rules.
    - ``frames``: splits a state into its frame and parts, and joins them again.
    - ``field``: numbers the paths of the parts; field 0 is the frame.
    - ``numbers``: for each field, the ids of its values.
    """

    name = "by tables over parts"
    batch = 16

    def __init__(
        self, question: SearchProblem, renamings: SymmetryPermutations | None = None
    ) -> None:
        super().__init__()
        self.plain = UnoptimizedStateSpace(question, renamings)
        self.taken = self.plain.taken
        self.renamings = renamings
        self.frames = StateSplitter(question.model)
        self.lanes = PermutationHashLayout(1 if renamings is None else len(renamings.all))
        self.field = Interner[PartPath]()
        self.field(())
        self.numbers = MemoTable[int, Interner[Any]](lambda field: Interner(FIELD_BITS))
        self._weights = MemoTable(self._weight)
        self._fingerprint = Fingerprinter()
        self._hidden = MemoTable[int, SearchState](
            lambda frame: self._join_parts(frame, placeholder_for)
        )
        self._tables = MemoTable[Hashable, MemoTreeNode](lambda asked: MemoTreeNode(0, {}))
        self._whole: Callable[[Sequence[int]], SearchState] = memoize_last_call(
            lambda fields: self._join_parts(fields[0], partial(self._value, fields))
        )

    def _weight(self, part: tuple[int, int]) -> int:
        """Return a part's contribution to an encoded state, given its field and value id."""
        field, number = part
        path = self.field.values[field]
        value = self.numbers[field].values[number]
        symmetric = [(path, value)]
        if self.renamings is not None:
            symmetric = self.frames.twins(self.renamings, path, value)
        lanes = self.lanes.pack(self._fingerprint(*twin) for twin in symmetric)
        return lanes + (number << self.lanes.bits + FIELD_BITS * field)

    def _weight_of(self, path: PartPath, value: Any) -> int:
        field = self.field(path)
        return self._weights[field, self.numbers[field](value)]

    def number(self, place: SearchState) -> int:
        """Encode a search state as an integer."""
        return sum(self._weight_of(*part) for part in self.frames.apart(place).items())

    def _fields(self, place: int) -> Sequence[int]:
        size = len(self.field.values) * FIELD_BITS // 8
        return memoryview((place >> self.lanes.bits).to_bytes(size, "little")).cast("I")

    def _join_parts(self, frame: int, part: Callable[[PartPath], Any]) -> SearchState:
        return self.frames.joined(self.numbers[0].values[frame], part)

    def _value(self, fields: Sequence[int], path: PartPath) -> Any:
        field = self.field(path)
        return self.numbers[field].values[fields[field]]

    def first(self) -> int:
        """Return the initial state."""
        return self.number(self.plain.first())

    def steps(self, place: int) -> Iterator[tuple[Action, int]]:
        """Yield every enabled small step, in the order of the model's rules."""
        fields = self._fields(place)
        for rule in self.plain.rules:
            for action in self._look_up(fields, rule, None):
                difference = self._look_up(fields, rule, action)
                if difference is not None:
                    yield action, place + difference

    def _look_up(self, fields: Sequence[int], rule: Rule[Any], action: Action | None) -> Any:
        """Return the delta of ``action``, or the rule's enabled actions if ``action`` is None."""
        entry = self._tables[rule.name if action is None else action]
        path_nodes = []
        while type(entry) is MemoTreeNode:
            path_nodes.append(entry)
            entry = entry.then.get(fields[entry.field], MEMO_MISS)
        if entry is MEMO_MISS:
            entry = self._tabulate(fields, rule, action, path_nodes)
        if entry is NOT_MEMOIZED:
            return self._asked(self._whole(fields), rule, action)
        return entry

    def _tabulate(
        self,
        fields: Sequence[int],
        rule: Rule[Any],
        action: Action | None,
        path_nodes: list[MemoTreeNode],
    ) -> Any:
        """Evaluate with as few real parts as possible, and store the result at the end of
        ``path_nodes``.
        """
        self.checks["tables"] += 1
        paths = [self.field.values[node.field] for node in path_nodes[1:]]
        partial_state = self._hidden[fields[0]]
        touches = None if action is None or rule.touches is None else rule.touches(action)
        declared = [] if touches is None else self.frames.named(partial_state, touches)
        paths += [path for path in declared if path not in paths]
        filled = 0
        result = NOT_MEMOIZED
        while result is NOT_MEMOIZED and len(paths) <= (
            MAX_GUARD_PARTS if action is None else MAX_STEP_PARTS
        ):
            for path in paths[filled:]:
                partial_state = self.frames.put(partial_state, path, self._value(fields, path))
            filled = len(paths)
            try:
                result = self._asked(partial_state, rule, action)
            except PlaceholderAccessed as accessed:
                if accessed.part in paths:
                    raise ReductionFailed(
                        "tables", f"{rule.name} keeps a reference to a state from an earlier call"
                    ) from None
                paths.append(accessed.part)
            except Exception:  # evaluating the full state shows if a placeholder caused this
                break
        if touches is not None and action is not None and len(paths) > len(declared):
            self._check_touches(fields, rule, action, declared)
        node = path_nodes[-1]
        if result is NOT_MEMOIZED and action is None:
            node = path_nodes[0]
            paths = []
        for path in paths[len(path_nodes) - 1 :]:
            node = node.then.setdefault(fields[node.field], MemoTreeNode(self.field(path), {}))
        node.then[fields[node.field]] = result
        return result

    def _check_touches(
        self, fields: Sequence[int], rule: Rule[Any], action: Action, declared: list[PartPath]
    ) -> None:
        """Add a remark if the step itself, not an invariant, reads more than its rule declares."""
        partial_state = self._hidden[fields[0]]
        for path in declared:
            partial_state = self.frames.put(partial_state, path, self._value(fields, path))
        try:
            rule.step(partial_state.state, action)
        except PlaceholderAccessed as accessed:
            name = self.frames.name_of(accessed.part)
            self.remarks.add(
                f"{rule.name} also accesses {name}, which it does not declare; the search "
                "included it"
            )
        except Exception:  # reported when the step runs on the full state
            return

    def _asked(self, state: SearchState, rule: Rule[Any], action: Action | None) -> Any:
        """Run the rule: return the delta of ``action``, or the enabled actions if it is None.

        Return None for a step that has no successor.
        """
        if action is None:
            return tuple(rule.enabled(state.state))
        successor = self.plain.step(state, rule, action)
        if successor is None:
            return None
        removed, added = self.frames.changes(state, successor)
        return sum(self._weight_of(*part) for part in added) - sum(
            self._weight_of(*part) for part in removed
        )

    def after(self, places: Sequence[int]) -> list[list[int]]:
        """Return the successors of each state, and check symmetry where a check is due.

        The check runs even if all lookups hit, because a symmetric state may read more parts.
        """
        successors = []
        try:
            for place in places:
                successors += super().after([place])
                if self.renamings is not None and self.renamings.is_due():
                    symmetric = self.plain.twins(self._whole(self._fields(place)))
                    check_symmetry(self, place, map(self.number, symmetric))
        except PlaceholderAccessed:
            raise ReductionFailed(
                "tables", "a step keeps a reference to a state from an earlier call"
            ) from None
        return successors

    def look_again(self, place: int) -> None:
        """Cross-check the tables against the model's rules in this state."""
        try:
            steps = self.plain.steps(self._whole(self._fields(place)))
            is_same = [(a, self.number(successor)) for a, successor in steps] == list(
                self.steps(place)
            )
        except ViolationFound, PlaceholderAccessed:
            is_same = False
        if not is_same:
            raise ReductionFailed(
                "tables", "cached successors differ from those that the rules compute"
            )
        self.plain.look_again(self._whole(self._fields(place)))

    def fingerprints(self, places: Sequence[int]) -> list[int]:
        """Return the smallest symmetry lane of each state."""
        lanes = (1 << self.lanes.bits) - 1
        return self.lanes.smallest([place & lanes for place in places])
