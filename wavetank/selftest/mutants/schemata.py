"""Mutant schemata: many mutants in one compiled file, switched or probed at run time.

Sources: Untch, Offutt, Harrold, "Mutation analysis using mutant schemata", ISSTA 1993; Just, Ernst,
Fraser, "Efficient mutation analysis by propagating and partitioning infected execution states",
ISSTA 2014. A mutant *infects* a run if its expression yields a different value than the original;
no other run can kill it. The model is pure, so both values can be computed side by side.
"""

from __future__ import annotations

import ast
import builtins
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from operator import attrgetter
from typing import Any

from attrs import frozen

from wavetank.model.grouping import group_by
from wavetank.selftest.mutants.mutations import Mutation, SourceText

ACTIVE_MUTANT_VARIABLE = "_the_mistake"
"""The name in ``builtins`` that holds the id of the active mutant."""

MAX_FULL_COMPARISONS = 150
"""Number of times per run that both values of an expression are computed; after that, only every
tenth time.
"""

_OPERATOR_NODE_TYPES = (ast.BoolOp, ast.Compare, ast.BinOp, ast.UnaryOp, ast.IfExp)
_SIDE_EFFECT_PATTERN = re.compile(
    r"\byield\b|:=|\bnext\(|\.(pop\w*|add|append|extend|setdefault|remove)\("
)


@frozen
class _MutationSite:
    """The ``node`` that contains a mutation, and its replacement ``instead`` (None to remove it).

    ``is_test`` means that only its truth value matters, and ``is_pure`` that it may be evaluated
    twice.
    """

    id: str
    node: ast.expr | ast.stmt
    instead: ast.expr | None
    is_test: bool = False
    is_pure: bool = False


def _find_sites(
    tree: ast.Module, text: str, mutations: Sequence[Mutation]
) -> Iterator[_MutationSite]:
    """Yield the site of each mutation. Those in match patterns or outside functions have none."""
    source = SourceText(text)
    iterators: dict[ast.AST, set[str]] = {}
    for mutation in mutations:
        ancestors = _enclosing_nodes(tree, mutation, source)
        if not _is_in_function_body(ancestors) or any(
            isinstance(each, ast.pattern) for each in ancestors
        ):
            continue
        while not isinstance(ancestors[-1], ast.stmt if mutation.instead == "pass" else ast.expr):
            ancestors.pop()
        node = ancestors.pop()
        if isinstance(node, ast.Assign):
            replacement = source.of(node.targets[0])
            node = node.value
        elif isinstance(node, ast.stmt):
            yield _MutationSite(mutation.id, node, None)
            continue
        else:
            while getattr(ancestors[-1], "func", None) is node or (
                isinstance(ancestors[-1], _OPERATOR_NODE_TYPES)
                and not _SIDE_EFFECT_PATTERN.search(source.of(ancestors[-1]))
            ):
                node = ancestors.pop()
            replacement = text[source.start(node) : mutation.start] + mutation.instead
            replacement += text[mutation.end : source.end(node)]
        if ancestors[1] not in iterators:
            iterators[ancestors[1]] = set(_iterator_names(ancestors[1]))
        both_texts = f"{source.of(node)} {replacement}"
        yield _MutationSite(
            mutation.id,
            node,
            ast.parse(f"({replacement})", mode="eval").body,
            node in (getattr(ancestors[-1], "test", None), *getattr(ancestors[-1], "ifs", ())),
            not _SIDE_EFFECT_PATTERN.search(both_texts)
            and iterators[ancestors[1]].isdisjoint(re.findall(r"\w+", both_texts)),
        )


def _enclosing_nodes(node: ast.AST, mutation: Mutation, source: SourceText) -> list[Any]:
    """Return the nodes from ``node`` down to the smallest one that contains the whole mutation."""
    for child in ast.iter_child_nodes(node):
        placed: Any = child
        if not hasattr(child, "lineno"):
            if len(descendants := _enclosing_nodes(child, mutation, source)) > 1:
                return [node, *descendants]
        elif (
            placed.lineno <= mutation.line <= placed.end_lineno
            and source.start(placed) <= mutation.start
            and mutation.end <= source.end(placed)
        ):
            return [node, *_enclosing_nodes(child, mutation, source)]
    return [node]


def _is_in_function_body(ancestors: list[Any]) -> bool:
    return any(
        isinstance(outer, ast.FunctionDef | ast.Lambda) and not isinstance(inner, ast.arguments)
        for outer, inner in zip(ancestors, ancestors[1:], strict=False)  # noqa: RUF007
    )


def _iterator_names(definition: ast.AST) -> Iterator[str]:
    """Yield the names of variables that may be consumed by reading them."""
    for node in ast.walk(definition):
        match node:
            case ast.Assign(
                [ast.Name(name)],
                ast.GeneratorExp() | ast.Call(ast.Name("map" | "filter" | "zip" | "iter")),
            ) | ast.arg(name, ast.Subscript(ast.Name("Iterable" | "Iterator"))):
                yield name


def _fill_template(template: str, *holes: ast.expr) -> ast.expr:
    """Parse an expression template, substituting ``holes`` for ``_0``, ``_1`` and so on."""

    class Filling(ast.NodeTransformer):
        def visit_Name(self, node: ast.Name) -> ast.expr:
            return holes[int(node.id[1:])] if node.id[1:].isdecimal() else node

    filled: ast.expr = Filling().visit(ast.parse(template, mode="eval").body)
    return filled


def _rewrite_sites(
    mutations: Sequence[Mutation], text: str, wrap: Callable[[Any, list[_MutationSite]], ast.AST]
) -> ast.Module:
    tree = ast.parse(text)
    sites_by_node = group_by(_find_sites(tree, text, mutations), attrgetter("node"))

    class Wrapping(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            self.generic_visit(node)
            return (
                ast.copy_location(wrap(node, sites_by_node[node]), node)
                if node in sites_by_node
                else node
            )

    Wrapping().visit(tree)
    return ast.fix_missing_locations(tree)


def build_switchable_module(mutations: Sequence[Mutation], text: str) -> ast.Module:
    """Return the module with every mutant behind a switch that :func:`activate_mutant` selects."""

    def wrap(node: Any, sites: list[_MutationSite]) -> Any:
        for site in sites:
            if site.instead is None:
                node = ast.If(
                    _fill_template(f"{ACTIVE_MUTANT_VARIABLE} != {site.id!r}"), [node], []
                )
            else:
                node = _fill_template(
                    f"_0 if {ACTIVE_MUTANT_VARIABLE} == {site.id!r} else _1", site.instead, node
                )
        return node

    return _rewrite_sites(mutations, text, wrap)


def activate_mutant(mistake: str) -> None:
    """Activate the mutant with this id, or none for ""."""
    setattr(builtins, ACTIVE_MUTANT_VARIABLE, mistake)


class InfectionProbes:
    """Detects which mutants would have infected the code that ran. ``placed`` has the probed
    ids.
    """

    def __init__(self) -> None:
        self.placed: set[str] = set()
        self._infected: set[str] = set()
        self._tries: Counter[tuple[str, bool]] = Counter()
        self._evaluating: list[str] = []
        vars(builtins).update(_compared=self._compared, _reached=self._infected.update)

    def put_into(self, mutations: Sequence[Mutation], text: str) -> ast.Module:
        """Return the module with its original behaviour, and each mutant evaluated alongside."""

        def wrap(node: Any, sites: list[_MutationSite]) -> Any:
            ids = tuple(site.id for site in sites)
            self.placed.update(ids)
            if isinstance(node, ast.stmt):
                return ast.If(_fill_template(f"not _reached({ids})"), [node], [])
            if not all(site.is_pure for site in sites):
                return _fill_template(f"_reached({ids}) or _0", node)
            mutant_branches = "".join(f"_{n} if _id == {id!r} else " for n, id in enumerate(ids, 1))
            template = (
                f"_compared(_0, {ids}, {sites[0].is_test}, lambda _id: {mutant_branches}None)"
            )
            return _fill_template(template, node, *(site.instead for site in sites if site.instead))

        return _rewrite_sites(mutations, text, wrap)

    def take(self) -> frozenset[str]:
        """Return the ids of the mutants that would have infected anything since the last call."""
        found = frozenset(self._infected)
        self._infected.clear()
        self._tries.clear()
        return found

    def _compared(
        self, right: Any, ids: tuple[str, ...], is_test: bool, wrong: Callable[[str], Any]
    ) -> Any:
        """Evaluate an expression's mutants, record those that differ, and return ``right``.

        Code that a mutated expression calls is probed too, because a cache may keep its result.
        """
        if ids[0] in self._evaluating or self._infected.issuperset(ids):
            return right
        site = ids[0], bool(self._evaluating)
        tries = self._tries[site] = self._tries[site] + 1
        if tries > MAX_FULL_COMPARISONS and (self._evaluating or tries % 10):
            return right
        for id in ids:
            if id not in self._infected:
                self._evaluating.append(ids[0])
                try:
                    if bool(wrong(id)) != bool(right) if is_test else wrong(id) != right:
                        self._infected.add(id)
                except Exception:
                    self._infected.add(id)
                finally:
                    self._evaluating.pop()
        return right
