"""On which terms a request is handled: by which release, for good or only for show.

Rules of this file: the default is how the model's own controllers and users are served, who look at
less than real clients do. One handler serves both; what it leaves out for the former is said here.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.kind import Kind
from wavetank.model.apiserver.admission.config import UNGOVERNED, Admission
from wavetank.model.apiserver.release import CURRENT, Release


@frozen
class Terms:
    """How a request is handled beside what it asks.

    ``release``: as which release of Kubernetes. ``dry_run``: everything is done but the writing.
    ``whole``: the kind has no status that is written on its own, as custom ones may.
    ``in_full``: also what nobody inside a world looks at, and what would only make its runs longer:
    Services are given addresses and ports, a bound pod the condition PodScheduled, a pod that goes
    at once is marked in a write of its own before it is removed.
    ``admission``: who has a say in what is written. ``row``: of the custom kind that the request is
    about, None where no definition of it is known, or the kind is no custom one.
    ``api_version``, ``now``: in which version a client over HTTP asks, and when, in seconds.
    """

    release: Release = CURRENT
    dry_run: bool = False
    in_full: bool = False
    whole: bool = False
    admission: Admission = UNGOVERNED
    row: Kind | None = None
    api_version: str = ""
    now: int = 0


IN_WORLDS = Terms()
"""How the model's own clients are served."""
