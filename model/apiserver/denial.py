"""Why admission forbade a request, as data. A real Status has only the message."""

from __future__ import annotations

from enum import Enum, auto

from wavetank.model.semantic_types import Words
from wavetank.model.values import frozen


class DenialReason(Enum):
    """The admission rule that a request violates."""

    OTHER = auto()
    REFERENCE = auto()  # its ServiceAccount or class must exist
    LIMIT_RANGE = auto()
    POD_SECURITY = auto()
    QUOTA_LIMIT = auto()
    QUOTA_FIELDS = auto()  # containers must specify what a quota limits
    QUOTA_STATUS = auto()  # a quota's usage must be known


@frozen
class AdmissionDenial:
    """The plugin's message (``why``), its ``policy``, and the resources or object it ``names``."""

    why: Words
    policy: DenialReason = DenialReason.OTHER
    names: tuple[str, ...] = ()
