"""Many-sorted first-order logic with integers: a thin wrapper around z3's terms.

Formulas combine with ``&``, ``|`` and ``~``. Python binds these more tightly than comparisons, so
write ``(x > 0) & (y > 0)``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import z3
from attrs import frozen

type Expr = Any
"""A z3 term or formula, or a Python integer or Boolean."""


class InvalidProofError(ValueError):
    """A mistake in the declaration of a proof."""


@frozen
class Sort:
    """A type of values. A sort other than ``INT`` and ``BOOL`` has any number of elements.

    An ``ordered`` sort has a total order with a least element, ``zero``, but no arithmetic. That
    keeps quantified formulas decidable. In a concrete state its elements are natural numbers.
    """

    name: str
    ordered: bool = False

    @property
    def is_builtin(self) -> bool:
        return self in (INT, BOOL)

    @property
    def z3_sort(self) -> Any:
        if self.is_builtin:
            return z3.IntSort() if self == INT else z3.BoolSort()
        return z3.DeclareSort(self.name)

    @property
    def zero(self) -> Expr:
        """The least element of an ordered sort."""
        return self.constant(f"{self.name}.zero")

    def wrap(self, term: Expr) -> Expr:
        """Return a term of this sort that supports the sort's operators."""
        term = self.z3_sort.cast(term)
        return _OrderedTerm(term.ast, term.ctx) if self.ordered else term

    def constant(self, name: str) -> Expr:
        return self.wrap(z3.Const(name, self.z3_sort))

    def fresh(self) -> Expr:
        return self.wrap(z3.FreshConst(self.z3_sort, self.name.lower()))

    def axioms(self) -> Iterator[Expr]:
        """Yield the axioms of a total order with a least element, if the sort is ordered."""
        if self.ordered:
            yield forall([self] * 3, lambda x, y, z: implies((x <= y) & (y <= z), x <= z))
            yield forall([self] * 2, lambda x, y: implies((x <= y) & (y <= x), x == y))
            yield forall([self] * 2, lambda x, y: (x <= y) | (y <= x))
            yield forall([self], lambda x: self.zero <= x)


INT = Sort("Int")
BOOL = Sort("Bool")


class _OrderedTerm(z3.ExprRef):  # type: ignore[misc]
    """A term of an ordered sort. All comparisons reduce to the relation ``<sort>.le``."""

    def __le__(self, other: Expr) -> Expr:
        sort = self.sort()
        return z3.Function(f"{sort.name()}.le", sort, sort, z3.BoolSort())(self, other)

    def __ge__(self, other: Expr) -> Expr:
        return _OrderedTerm.__le__(other, self)

    def __lt__(self, other: Expr) -> Expr:
        return z3.Not(self >= other)

    def __gt__(self, other: Expr) -> Expr:
        return z3.Not(self <= other)


def _quantify(quantifier: Callable[..., Expr], sorts: Any, body: Callable[..., Expr]) -> Expr:
    """Apply ``body`` to a new variable of each sort, and bind these with a z3 quantifier."""
    if isinstance(sorts, Sort):
        raise InvalidProofError(
            f"forall and exists take a list of sorts, as in forall([{sorts.name}], lambda x: ...)"
        )
    sort_list = list(sorts) if isinstance(sorts, Iterable) else [sorts]
    for each in sort_list:
        if not isinstance(each, Sort):
            found = f"the class {each.__name__}" if isinstance(each, type) else f"{each!r:.60}"
            raise InvalidProofError(
                f'forall and exists take a list of sorts such as [Sort("Node")], not {found}'
            )
    bound = [sort.fresh() for sort in sort_list]
    formula = BOOL.wrap(body(*bound))
    return quantifier(bound, formula) if bound else formula


def forall(sorts: Sequence[Sort], body: Callable[..., Expr]) -> Expr:
    """Return the formula that ``body`` holds for all elements of these sorts."""
    return _quantify(z3.ForAll, sorts, body)


def exists(sorts: Sequence[Sort], body: Callable[..., Expr]) -> Expr:
    """Return the formula that ``body`` holds for some elements of these sorts."""
    return _quantify(z3.Exists, sorts, body)


def implies(premise: Expr, conclusion: Expr) -> Expr:
    return z3.Implies(premise, conclusion)


def if_else(condition: Expr, then: Expr, otherwise: Expr) -> Expr:
    return z3.If(condition, then, otherwise)


def minimum(left: Expr, right: Expr) -> Expr:
    return z3.If(left <= right, left, right)


def maximum(left: Expr, right: Expr) -> Expr:
    return z3.If(left >= right, left, right)


def absolute_difference(left: Expr, right: Expr) -> Expr:
    return maximum(left - right, right - left)
