"""The ``Cause`` of ``wavetank.real.findings``, which pickles of release caa8cdb3 name."""

from __future__ import annotations

from attrs import fields, frozen

from wavetank.invariants.statements import Symptom
from wavetank.search.causes import Cause

REPLACEMENTS = {"": "wavetank.search.causes:Cause"}


class _CauseType(type):
    def __instancecheck__(cls, instance: object) -> bool:
        return type(instance) in (cls, Cause)


@frozen(eq=False)
class RealCause(metaclass=_CauseType):
    """The former ``Cause``, whose symptom is text. A present one counts as an instance."""

    release: str
    invariant: str
    bug: str = ""
    component: str = ""
    symptom: str = ""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, RealCause) and all(
            getattr(self, each.name) == getattr(other, each.name) for each in fields(RealCause)
        )

    def __hash__(self) -> int:
        signature = Symptom(self.symptom)
        return hash(Cause(self.invariant, signature, "", self.component, self.release, self.bug))
