"""Interpreter for commit index and vote scripts (etcd-io/raft ``quorum/datadriven_test.go``).

As upstream, each result is also computed in other ways that must be equivalent. If one of them
differs, it is printed before the real result.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from attrs import evolve, frozen

from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.quorum import (
    MAX_INDEX,
    committed_index,
    joint_committed_index,
    joint_vote_result,
)
from wavetank.model.semantic_types import Index, MemberId
from wavetank.selftest.conformance.raft.go_text import ParseError, parse_uint
from wavetank.selftest.conformance.raft.script import ScriptBlock

VOTE_BY_SYMBOL = {"_": 0, "n": 1, "y": 2}


@frozen
class QuorumCase:
    """The parsed arguments. ``joint`` says that there is a second majority, which may be empty.

    ``indexes`` and ``votes`` are in the order of the voters; 0 means unknown.
    """

    voters: tuple[MemberId, ...] = ()
    outgoing: tuple[MemberId, ...] = ()
    joint: bool = False
    indexes: tuple[Index, ...] = ()
    votes: tuple[int, ...] = ()

    @property
    def ids(self) -> tuple[MemberId, ...]:
        """The distinct member IDs, in the order of the arguments."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing)))

    def configuration(self) -> Configuration:
        """Return the two majorities as a joint configuration."""
        return Configuration(_sorted_unique_ids(self.voters), _sorted_unique_ids(self.outgoing))

    def swapped(self) -> Configuration:
        """Return the joint configuration with its two majorities swapped."""
        return Configuration(_sorted_unique_ids(self.outgoing), _sorted_unique_ids(self.voters))


def _sorted_unique_ids(ids: tuple[MemberId, ...]) -> tuple[MemberId, ...]:
    return tuple(sorted(set(ids)))


def _with_argument_value(case: QuorumCase, key: str, value: str) -> QuorumCase:
    """Return the case with one more value of an argument."""
    if key == "cfg":
        return evolve(case, voters=(*case.voters, MemberId(parse_uint(value))))
    if key == "cfgj":
        more = () if value == "zero" else (MemberId(parse_uint(value)),)
        return evolve(case, joint=True, outgoing=(*case.outgoing, *more))
    if key == "idx":
        index = 0 if value == "_" else parse_uint(value)
        if index == 0 and value != "_":
            raise ParseError("idx cannot be 0; expected _ or a positive integer")
        return evolve(case, indexes=(*case.indexes, Index(index)))
    if key == "votes":
        if value not in VOTE_BY_SYMBOL:
            raise ParseError(f"unknown vote {value!r}; expected y, n or _")
        return evolve(case, votes=(*case.votes, VOTE_BY_SYMBOL[value]))
    raise ParseError(f"unknown argument {key!r}; expected cfg, cfgj, idx or votes")


def _parse_case(block: ScriptBlock) -> QuorumCase:
    case = QuorumCase()
    for argument in block.arguments:
        if argument.key == "cfgj" and "zero" in argument.values and len(argument.values) > 1:
            raise block.bad(
                "cfgj=zero denotes an empty second majority and cannot be combined with voter IDs"
            )
        for value in argument.values:
            try:
                case = _with_argument_value(case, argument.key, value)
            except ParseError as error:
                raise block.bad(error) from None
    return case


def run_quorum_command(block: ScriptBlock) -> str:
    """Return the output of a ``committed`` or ``vote`` command."""
    case = _parse_case(block)
    given: tuple[int, ...] = case.votes if block.command == "vote" else case.indexes
    if len(given) != len(case.ids):
        voters = " ".join(f"{node}:{{}}" for node in sorted(case.ids))
        values = " ".join(map(_format_index, map(Index, given)))
        return f"error: mismatched input (explicit or _) for voters map[{voters}]: [{values}]\n"
    known = {node: Index(value) for node, value in zip(case.ids, given, strict=True) if value}
    if block.command == "vote":
        lines = _run_vote(
            case, {node: value == VOTE_BY_SYMBOL["y"] for node, value in known.items()}
        )
    elif block.command == "committed":
        lines = _run_joint_committed(case, known) if case.joint else _run_committed(case, known)
    else:
        raise block.bad("unknown command; expected committed or vote")
    return "".join(lines)


def _run_vote(case: QuorumCase, votes: Mapping[MemberId, bool]) -> Iterator[str]:
    # Without a second majority, both computations give the result of the first.
    result = joint_vote_result(case.configuration(), votes)
    swapped = joint_vote_result(case.swapped(), votes)
    if swapped is not result:
        yield f"{swapped.value} <-- via symmetry\n"
    yield f"{result.value}\n"


def _run_joint_committed(case: QuorumCase, acknowledged: Mapping[MemberId, Index]) -> Iterator[str]:
    yield describe_indexes(case.ids, acknowledged)
    index = joint_committed_index(case.configuration(), acknowledged)
    swapped = joint_committed_index(case.swapped(), acknowledged)
    if swapped != index:
        yield f"{_format_index(swapped)} <-- via symmetry\n"
    yield f"{_format_index(index)}\n"


def _run_committed(case: QuorumCase, acknowledged: Mapping[MemberId, Index]) -> Iterator[str]:
    voters = _sorted_unique_ids(case.voters)
    index = committed_index(voters, acknowledged)
    yield describe_indexes(voters, acknowledged)
    alternatives = (
        (committed_index_by_counting(voters, acknowledged), "alternative computation"),
        (joint_committed_index(Configuration(voters), acknowledged), "zero-joint quorum"),
        (joint_committed_index(Configuration(voters, voters), acknowledged), "self-joint quorum"),
    )
    for other, method in alternatives:
        if other != index:
            yield f"{_format_index(Index(other))} <-- via {method}\n"
    for node in voters:
        acked = acknowledged.get(node, 0)
        if 0 < acked < index:  # the commit index must not depend on how far this voter lags
            for lower, shown in ((acked - 1, acked), (0, 0)):
                lowered = committed_index(voters, {**acknowledged, node: Index(lower)})
                if lowered != index:
                    yield f"{_format_index(lowered)} <-- overlaying {node}->{shown}"
    yield f"{_format_index(index)}\n"


def committed_index_by_counting(
    voters: tuple[MemberId, ...], acknowledged: Mapping[MemberId, Index]
) -> int:
    """Return the highest index that a majority has acknowledged, computed by counting."""
    if not voters:
        return MAX_INDEX
    reached = [
        index
        for index in acknowledged.values()
        if 2 * sum(acknowledged.get(voter, 0) >= index for voter in voters) > len(voters)
    ]
    return max(reached, default=0)


def _format_index(index: Index) -> str:
    return "∞" if index == MAX_INDEX else str(index)


def describe_indexes(ids: tuple[MemberId, ...], acknowledged: Mapping[MemberId, Index]) -> str:
    """Format each voter's acknowledged index, with a bar that shows how many voters are behind
    it.
    """
    if not ids:
        return "<empty majority quorum>"
    width = len(ids)
    ranked = sorted(acknowledged.get(node, 0) for node in ids)
    lines = [f"{' ' * width}    idx"]
    for node in sorted(ids):
        index = acknowledged.get(node, 0)
        behind = ranked.index(index)
        bar = f"{'x' * behind}>{' ' * (width - behind)}" if index else "?" + " " * width
        lines.append(f"{bar} {index:5d}    (id={node})")
    return "".join(f"{line}\n" for line in lines)
