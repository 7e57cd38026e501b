"""Bug catalogue: real historical bugs, one per file, injected into the model from outside."""

from wavetank.defects.defect import Anomaly, Defect, Replacement

__all__ = ["Anomaly", "Defect", "Replacement"]
