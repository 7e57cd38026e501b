"""Defect definition: a real bug as data, with its source, replacements and expected violations.

The model has no bug switches. A defect names small pure functions of the model and supplies faulty
versions of them; ``wavetank.core.defects.bank.put_back`` swaps them in and out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from attrs import field

from wavetank.core.defects.source_edit import SourceEdit
from wavetank.model.values import frozen


@frozen
class Replacement:
    """Replaces ``function`` in ``module``, both given by name, with ``by`` of the same
    signature.
    """

    module: str
    function: str
    by: Callable[..., Any]


def _names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(names)


@frozen(kw_only=True)
class Defect:
    """An entry of the catalogue, such as a historical bug that can be injected into the model.

    - ``id``: its id in the catalogue (``R1``).
    - ``name``: a readable name.
    - ``title``: one sentence that says what goes wrong.
    - ``source``: the paper section or issue.
    - ``model``: the smallest model that exhibits it.
    - ``breaks``: the invariants that it may violate, the most informative first.
    - ``breaks_of_kubernetes``: the Kubernetes invariants that it may violate in ``full``, where the
      control plane runs on the faulty component.
    - ``replaces``: the model functions that it replaces.
    - ``edits``: changes to the source text of model functions, instead of whole replacements.
    - ``faults``: a description of the faults that it needs.
    - ``config``: the configuration to hunt in, or None for the model's default.
    - ``variant_of_full``: the variant in which it is hunted in ``full``.
    - ``is_benchmark``: it has no prepared configuration, and is hunted like an unknown bug.
    """

    id: str
    name: str
    title: str
    source: str
    model: str
    breaks: tuple[str, ...] = field(converter=_names)
    breaks_of_kubernetes: tuple[str, ...] = field(default=(), converter=_names)
    replaces: tuple[Replacement, ...] = ()
    edits: tuple[SourceEdit, ...] = ()
    faults: str = "none"
    config: Any = None
    variant_of_full: str = ""
    is_benchmark: bool = False


@frozen(kw_only=True)
class Anomaly(Defect):
    """Behaviour of real Kubernetes or etcd today, which the unmodified model also exhibits.

    ``breaks`` names the invariants that are known not to hold, and ``holds`` the weaker ones that
    must still hold. No function is replaced. With ``is_bug``, the behaviour is neither documented
    nor accepted upstream, so a hunt of real binaries reports it instead of excusing it.
    """

    holds: tuple[str, ...] = field(default=(), converter=_names)
    is_bug: bool = False
