"""Bug catalogue: real historical bugs, one per file, injected into the model from outside."""

from wavetank.defects.defect import Anomaly, Defect, Replacement
from wavetank.defects.source_edit import SourceEdit

__all__ = ["Anomaly", "Defect", "Replacement", "SourceEdit"]
