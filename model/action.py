"""Base classes of all actions (inputs to a model) and observations (its visible outputs).

This module is independent of any model; ``interface.py`` defines how they are used.

Observations have no effect: nothing in the model happens because something was observed.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any

import attrs

from wavetank.model.stored_names import stored_name


class Action:
    """One nondeterministic choice. Subclasses are ``@frozen`` attrs classes.

    Fields are small scalars (int, str, bool), which a trace file stores by name. The action's kind
    is its class name in snake_case; within a ``Model``, the name of its ``Rule`` is used instead.
    """

    __slots__ = ()

    @classmethod
    def kind(cls) -> str:
        """Return the stored name in snake_case: ``deliver_message`` for ``DeliverMessage``."""
        action_type: type = cls
        return _kind_of(action_type)

    def sentence(self) -> str:
        """Describe the action in one short English clause, without a full stop."""
        fields: Any = attrs.fields(type(self))  # type: ignore[arg-type]
        values = (f"{f.name}={getattr(self, f.name)}" for f in fields)
        return " ".join((self.kind().replace("_", " "), *values))


class Observation:
    """An externally visible result of a step, such as a response, applied entry or API event.

    Subclasses are ``@frozen`` attrs classes. History invariants fold over them.
    """

    __slots__ = ()

    def sentence(self) -> str:
        """Describe the observation in one short English clause."""
        return str(self)


@lru_cache(1024)
def _kind_of(action_type: type) -> str:
    return re.sub(r"(?<!^)(?=[A-Z])", "_", stored_name(action_type)).lower()
