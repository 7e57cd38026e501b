"""Per-request handling options, such as the Kubernetes release, dry run and admission.

The defaults are for the simulated controllers, which read fewer fields than users and real clients
do. The same handlers serve all; :class:`HandlerOptions` describes what they skip for controllers.
"""

from __future__ import annotations

from wavetank.model.api.kind import Kind
from wavetank.model.api.rbac import User
from wavetank.model.apiserver.admission.config import LIFECYCLE_ONLY_ADMISSION, Admission
from wavetank.model.apiserver.release import CURRENT_RELEASE, Release
from wavetank.model.values import frozen


@frozen
class HandlerOptions:
    """The options under which a request is handled.

    - ``release``: the Kubernetes release to emulate.
    - ``dry_run``: do everything except the write.
    - ``in_full``: also do what no simulated component observes and what would only lengthen runs.
      Services get addresses and ports, and a pod that is deleted immediately is marked in a
      separate write before it is removed.
    - ``whole``: the kind has no status subresource, which is possible for custom kinds.
    - ``admission``: the admission configuration.
    - ``row``: the request's custom kind; None for a built-in kind or if the CRD is unknown.
    - ``api_version``, ``now``: the API version of an HTTP request, and its time in seconds.
    - ``user``: the user of an HTTP request, or None for an administrator.
    - ``manager``: the field manager of a typed status update, or "" not to track it.
    - ``is_simulated``: the request is from a process of the model. The Service CIDR and node port
      range of its cluster are unknown, and the size of its workloads is not limited.
    """

    release: Release = CURRENT_RELEASE
    dry_run: bool = False
    in_full: bool = False
    whole: bool = False
    admission: Admission = LIFECYCLE_ONLY_ADMISSION
    row: Kind | None = None
    api_version: str = ""
    now: int = 0
    user: User | None = None
    manager: str = ""
    is_simulated: bool = False


SIMULATED_CLIENT_OPTIONS = HandlerOptions()
"""The options for requests from simulated controllers."""
