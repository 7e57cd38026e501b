"""Former names of variants, from the rows ``model/name`` of ``invariants/renamed.txt``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TypeVar

from wavetank.invariants.renamed import released_name, with_former_names

C = TypeVar("C")


def released_variant(model: str, name: str) -> str:
    """Return the name by which earlier releases know a variant of this model."""
    row = f"{model}/{name.replace(' ', '_')}"
    released = released_name(row)
    return name if released == row else released.partition("/")[2].replace("_", " ")


class Variants(Mapping[str, C]):
    """A model's variants by their present names. A released name finds its variant too."""

    def __init__(self, model: str, configs: Mapping[str, C]) -> None:
        released = {name: released_variant(model, name) for name in configs}
        self._names = [with_former_names(new, [old]) for new, old in released.items()]
        self._configs = {**{old: configs[new] for new, old in released.items()}, **configs}

    def __getitem__(self, name: str) -> C:
        return self._configs[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)
