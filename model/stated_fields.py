"""Which fields of a configuration were stated, although they have their default value.

Manifests may replace a default, but not the same value if a test states it. The fields hold plain
values, so the difference is recorded in ``stated_defaults``. That record is not compared, printed
or stored.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, wraps
from itertools import takewhile
from typing import Any

from attrs import fields, fields_dict, has

from wavetank.model.stored_names import stored_default

STATED_DEFAULTS = "stated_defaults"


def records_stated[C: type[Any]](*names: str, **sources: str) -> Callable[[C], C]:
    """Make an attrs class and its subclasses record which of these fields a caller has stated.

    The class must declare ``stated_defaults`` before them. ``evolve`` passes its changes first and
    then the other fields in order, so the keywords after that one are only copied.

    ``sources`` names, for a switch, the field that decides whether it is on by default. If
    ``evolve`` changes that field, the switch gets that default unless it was turned off.
    """

    def wrap_constructor(cls: Any) -> None:
        initialize = cls.__init__
        positional = [each.name for each in fields(cls) if not each.kw_only]
        defaults = {name: _declared_default(cls, name) for name in names}

        @wraps(initialize)
        def construct(self: Any, *arguments: Any, **keywords: Any) -> None:
            named = set(takewhile(lambda name: name != STATED_DEFAULTS, keywords))
            for name, source in sources.items():
                if source in named and name not in (*named, *keywords.get(STATED_DEFAULTS, ())):
                    keywords.pop(name, None)
            initialize(self, *arguments, **keywords)
            given = {*positional[: len(arguments)], *named, *self.stated_defaults}
            stated = (n for n in names if n in given and getattr(self, n) == defaults[n])
            object.__setattr__(self, STATED_DEFAULTS, tuple(stated))

        cls.__init__ = construct

    def decorate(cls: Any) -> Any:
        wrap_constructor(cls)
        cls.__attrs_init_subclass__ = classmethod(wrap_constructor)
        return cls

    return decorate


def is_stated(config: Any, name: str) -> bool:
    """Return whether a field that :func:`records_stated` lists was given a value."""
    value = getattr(config, name)
    return name in config.stated_defaults or value != _declared_default(config.__class__, name)


@cache
def _declared_default(cls: Any, name: str) -> Any:
    """Return a field's original default. Another default in a subclass is a stated value."""
    classes = (each for each in reversed(cls.__mro__) if has(each))
    return stored_default(next(fields_dict(e)[name] for e in classes if name in fields_dict(e)))


def setting_fields(cls: type[Any]) -> list[Any]:
    """Return the fields of an attrs class, without the record of those that were stated."""
    return [each for each in fields(cls) if each.name != STATED_DEFAULTS]
