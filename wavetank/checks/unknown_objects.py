"""Lowers a finding about a missing object to a note if something else may supply the object."""

from __future__ import annotations

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.inventory.suppliers import find_supplier
from wavetank.manifests import Manifests


def lower_if_supplied(finding: ManifestFinding, manifests: Manifests) -> ManifestFinding:
    """Return the finding as a note that names the supplier, or unchanged if there is none.

    It is not reproduced, since an experiment would only repeat the assumption.
    """
    if not finding.missing or finding.meant:
        return finding
    supplier = find_supplier(manifests, finding.missing, finding.about)
    if not supplier:
        return finding
    kind, _, key = finding.missing.partition(" ")
    what = f"{finding.missing}, which" if key.rpartition("/")[2] else f"a {kind} that"
    story = f"{finding.about} needs {what} is not in the input; {supplier} may supply it"
    return evolve(
        finding,
        story=(story, *finding.story[1:]),
        suggestion="make sure that the cluster has it",
        weight=Severity.NOTE,
        experiment=None,
        supplier=supplier,
    )
