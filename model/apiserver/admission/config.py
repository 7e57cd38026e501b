"""Which admission plugins an API server has, and how the webhooks behave that it calls.

Models ``--enable-admission-plugins`` and ``--disable-admission-plugins`` (pkg/kubeapiserver/options
/plugins.go). Rules of this file: a value, chosen once a server; the order of the plugins is fixed.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from wavetank.model.api.causes import nearest
from wavetank.model.api.structural.rules import Rules
from wavetank.model.apiserver.admission.behaviour import Answers, Down, Webhook
from wavetank.model.frozen_map import FrozenMap

LIFECYCLE = "NamespaceLifecycle"
LIMIT_RANGER = "LimitRanger"
SERVICE_ACCOUNT = "ServiceAccount"
NODE_TAINT = "TaintNodesByCondition"
PRIORITY = "Priority"
TOLERATIONS = "DefaultTolerationSeconds"
STORAGE_CLASS = "DefaultStorageClass"
STORAGE_IN_USE = "StorageObjectInUseProtection"
CLAIM_RESIZE = "PersistentVolumeClaimResize"
RUNTIME = "RuntimeClass"
INGRESS_CLASS = "DefaultIngressClass"
MUTATING = "MutatingAdmissionWebhook"
VALIDATING = "ValidatingAdmissionWebhook"
QUOTA = "ResourceQuota"

PLUGINS = (
    LIFECYCLE,
    LIMIT_RANGER,
    SERVICE_ACCOUNT,
    NODE_TAINT,
    PRIORITY,
    TOLERATIONS,
    STORAGE_CLASS,
    STORAGE_IN_USE,
    CLAIM_RESIZE,
    RUNTIME,
    INGRESS_CLASS,
    MUTATING,
    VALIDATING,
    QUOTA,
)
"""All that there are, in the order in which they are asked."""

DEFAULT = tuple(name for name in PLUGINS if name != SERVICE_ACCOUNT)
"""As in current releases, but for ServiceAccount: the account ``default`` may not be made yet."""


@frozen
class Admission:
    """What has a say in writes.

    ``plugins``: those that are on. ``webhooks``: how each behaves, by its name in the cluster's
    configurations, where these do not say it; ``others``: how all others do. ``rules``: who can
    say whether rules in CEL hold, None when nobody can: they are not looked at then.
    """

    plugins: tuple[str, ...] = DEFAULT
    webhooks: FrozenMap[str, Webhook] = FrozenMap()
    others: Webhook = Down()
    rules: Rules | None = None


def plugins(enable: Iterable[str] = (), disable: Iterable[str] = ()) -> tuple[str, ...]:
    """The default plugins with some more, or without some. Raises ``ValueError`` for no plugin."""
    enable, disable = tuple(enable), tuple(disable)
    for name in (*enable, *disable):
        if name not in PLUGINS:
            raise ValueError(f"there is no admission plugin {name!r}{nearest(name, PLUGINS)}")
    return tuple(
        name for name in PLUGINS if name not in disable and (name in DEFAULT or name in enable)
    )


UNGOVERNED = Admission((LIFECYCLE,))
"""For the model's own clients where a cluster has no limits, quotas, classes or webhooks."""

GOVERNED = Admission(
    (LIFECYCLE, LIMIT_RANGER, PRIORITY, RUNTIME, MUTATING, VALIDATING, QUOTA), others=Answers()
)
"""For the same clients where it has any. Their pods tolerate a lost node without saying so, and
webhooks of which nothing is said let everything in."""
