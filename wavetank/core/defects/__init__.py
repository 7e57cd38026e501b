"""Bug catalogue: real historical bugs, one per file, injected into the model from outside."""

from wavetank.core.defects.defect import Anomaly, Defect, Replacement
from wavetank.core.defects.source_edit import SourceEdit

__all__ = ["Anomaly", "Defect", "Replacement", "SourceEdit"]
