"""Admission configuration of an API server: the enabled plugins and webhook behaviour.

Models ``--enable-admission-plugins`` and ``--disable-admission-plugins``
(pkg/kubeapiserver/options/plugins.go). The configuration is an immutable value, chosen once per
server. The order of the plugins is fixed.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.api.causes import nearest
from wavetank.model.api.feature_gates import DISABLED_BY_DEFAULT
from wavetank.model.api.structural.cel_validation import Rules
from wavetank.model.apiserver.admission.simulated_webhooks import Answers, Down, Webhook
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

LIFECYCLE = "NamespaceLifecycle"
LIMIT_RANGER = "LimitRanger"
SERVICE_ACCOUNT = "ServiceAccount"
NODE_TAINT = "TaintNodesByCondition"
POD_SECURITY = "PodSecurity"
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
POLICY = "ValidatingAdmissionPolicy"
POLICY_KIND, POLICY_BINDING_KIND = POLICY, f"{POLICY}Binding"

ACCOUNT_TOKEN = "ServiceAccountToken"
EPHEMERAL_CLAIMS = "EphemeralClaims"
RULE_COMPILATION = "RuleCompilation"
"""These three steps and ``POLICY`` run only in a complete cluster (``apiserver/complete_cluster.py``)."""

PLUGINS = (
    LIFECYCLE,
    LIMIT_RANGER,
    SERVICE_ACCOUNT,
    NODE_TAINT,
    POD_SECURITY,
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
"""All modelled plugins, in call order."""

DEFAULT = tuple(name for name in PLUGINS if name != SERVICE_ACCOUNT)
"""The plugins enabled by default in current releases, except ServiceAccount.

ServiceAccount is left out because the ``default`` service account may not exist yet.
"""


@frozen
class Admission:
    """The admission configuration of an API server.

    - ``plugins``: the enabled plugins.
    - ``webhooks``: the behaviour of each webhook, by its name in the cluster's webhook
      configurations. An annotation on the configuration takes precedence.
    - ``others``: the behaviour of all other webhooks.
    - ``rules``: the evaluator of CEL validation rules, or None to skip those rules.
    - ``disabled_gates``: the feature gates that are off. Their fields are dropped from requests.
    """

    plugins: tuple[str, ...] = DEFAULT
    webhooks: FrozenMap[str, Webhook] = FrozenMap()
    others: Webhook = Down()
    rules: Rules | None = None
    disabled_gates: frozenset[str] = DISABLED_BY_DEFAULT


def plugins(enable: Iterable[str] = (), disable: Iterable[str] = ()) -> tuple[str, ...]:
    """Return the default plugins plus ``enable``, minus ``disable``.

    Raises ``ValueError`` for an unknown plugin name.
    """
    enable, disable = tuple(enable), tuple(disable)
    for name in (*enable, *disable):
        if name not in PLUGINS:
            raise ValueError(f"unknown admission plugin {name!r}{nearest(name, PLUGINS)}")
    return tuple(
        name for name in PLUGINS if name not in disable and (name in DEFAULT or name in enable)
    )


UNGOVERNED = Admission((LIFECYCLE,))
"""Admission for simulated clients in a cluster without limits, quotas, classes or webhooks."""

GOVERNED = Admission(
    (LIFECYCLE, LIMIT_RANGER, PRIORITY, RUNTIME, MUTATING, VALIDATING, QUOTA), others=Answers()
)
"""Admission for simulated clients in a cluster with limits, quotas, classes or webhooks.

Their pods tolerate a lost node implicitly, without the default tolerations. Webhooks with no
configured behaviour allow everything.
"""
