"""The roles and bindings that an API server creates at startup, as of Kubernetes 1.34.

In the table, an unindented line names a ClusterRole, or a Role as ``namespace/name``. Below it:

- ``VERBS GROUPS RESOURCES [NAMES]`` is a rule. Common verbs are letters in brackets, and the group
  ``url`` stands for non-resource URLs.
- ``bind NAME SUBJECT...`` is a binding of the role; ``.`` is the role's own name. Accounts are in
  ``kube-system``.
- ``aggregated`` makes the role collect the rules of all roles that have the line ``into NAME``.
"""

# ruff: noqa: E501

from __future__ import annotations

import re
from functools import cache
from typing import Any

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, split_namespace_key
from wavetank.model.api.rbac import RBAC_GROUP, ClusterRole, ClusterRoleBinding, Role, RoleBinding
from wavetank.model.frozen_map import FrozenMap

_VERB_ABBREVIATIONS = {
    "g": "get",
    "l": "list",
    "w": "watch",
    "c": "create",
    "u": "update",
    "p": "patch",
    "d": "delete",
    "D": "deletecollection",
}
_SUBJECT_KINDS = {"user": "User", "group": "Group", "account": "ServiceAccount"}
_AGGREGATE_LABEL_PREFIX = f"{RBAC_GROUP}/aggregate-to-"


@cache
def default_rbac_objects() -> tuple[Any, ...]:
    """Return the default ClusterRoles and Roles, and their bindings."""
    objects: list[Any] = []
    for entry in re.split(r"\n(?! )", _DEFAULT_ROLES_TABLE.strip()):
        key, *lines = entry.splitlines()
        namespace, name = split_namespace_key(key)
        labels: dict[str, str] = {}
        fields: dict[str, Any] = {"rules": []}
        for first, *others in map(str.split, lines):
            if first == "bind":
                objects.append(_build_role_binding(namespace, name, *others))
            elif first == "into":
                labels[_AGGREGATE_LABEL_PREFIX + others[0]] = "true"
            elif first == "aggregated":
                selector = {"matchLabels": {_AGGREGATE_LABEL_PREFIX + name: "true"}}
                fields["aggregationRule"] = {"clusterRoleSelectors": [selector]}
            else:
                fields["rules"].append(_build_policy_rule(first, *others))
        meta = ObjectMeta(name, namespace, labels=FrozenMap(labels))
        objects.append((Role if namespace else ClusterRole)(meta, rest=freeze(fields)))
    return tuple(objects)


def _build_policy_rule(
    verbs: str, groups: str, resources: str, names: str = ""
) -> dict[str, list[str]]:
    verb_names = [
        verb
        for word in verbs.split(",")
        for verb in (
            [_VERB_ABBREVIATIONS[each] for each in word[1:-1]] if word[0] == "[" else [word]
        )
    ]
    if groups == "url":
        return {"verbs": verb_names, "nonResourceURLs": resources.split(",")}
    api_groups = ["" if each == "core" else each for each in groups.split(",")]
    rule = {"verbs": verb_names, "apiGroups": api_groups, "resources": resources.split(",")}
    return rule | ({"resourceNames": names.split(",")} if names else {})


def _build_role_binding(namespace: str, role: str, name: str, *subjects: str) -> Any:
    fields = {
        "roleRef": {"kind": Role.kind if namespace else ClusterRole.kind, "name": role},
        "subjects": [
            {"kind": _SUBJECT_KINDS[kind], "name": subject_name, "namespace": "kube-system"}
            for kind, subject_name in (each.split("=") for each in subjects)
        ],
    }
    meta = ObjectMeta(role if name == "." else name, namespace)
    return (RoleBinding if namespace else ClusterRoleBinding)(meta, rest=freeze(fields))


_DEFAULT_ROLES_TABLE = """
admin
 aggregated
cluster-admin
 * * *
 * url *
 bind . group=system:masters
edit
 into admin
 aggregated
system:aggregate-to-admin
 into admin
 [c] authorization.k8s.io localsubjectaccessreviews
 [glwcupdD] rbac.authorization.k8s.io rolebindings,roles
system:aggregate-to-edit
 into edit
 [glw] core pods/attach,pods/exec,pods/portforward,pods/proxy,secrets,services/proxy
 impersonate core serviceaccounts
 [cupdD] core pods,pods/attach,pods/exec,pods/portforward,pods/proxy,configmaps,events
 [cupdD] core persistentvolumeclaims,replicationcontrollers,replicationcontrollers/scale,secrets
 [cupdD] core serviceaccounts,services,services/proxy
 [c] core pods/eviction,serviceaccounts/token
 [cupdD] apps daemonsets,deployments,deployments/rollback,deployments/scale,replicasets
 [cupdD] apps replicasets/scale,statefulsets,statefulsets/scale
 [cupdD] autoscaling horizontalpodautoscalers
 [cupdD] batch cronjobs,jobs
 [cupdD] extensions daemonsets,deployments,deployments/rollback,deployments/scale,ingresses
 [cupdD] extensions networkpolicies,replicasets,replicasets/scale,replicationcontrollers/scale
 [cupdD] policy poddisruptionbudgets
 [cupdD] networking.k8s.io ingresses,networkpolicies
 [glwcupdD] coordination.k8s.io leases
 [cupdD] resource.k8s.io resourceclaims,resourceclaimtemplates
system:aggregate-to-view
 into view
 [glw] core configmaps,endpoints,persistentvolumeclaims,persistentvolumeclaims/status,pods
 [glw] core replicationcontrollers,replicationcontrollers/scale,serviceaccounts,services
 [glw] core services/status,bindings,events,limitranges,namespaces/status,pods/log,pods/status
 [glw] core replicationcontrollers/status,resourcequotas,resourcequotas/status,namespaces
 [glw] discovery.k8s.io endpointslices
 [glw] apps controllerrevisions,daemonsets,daemonsets/status,deployments,deployments/scale
 [glw] apps deployments/status,replicasets,replicasets/scale,replicasets/status,statefulsets
 [glw] apps statefulsets/scale,statefulsets/status
 [glw] autoscaling horizontalpodautoscalers,horizontalpodautoscalers/status
 [glw] batch cronjobs,cronjobs/status,jobs,jobs/status
 [glw] extensions daemonsets,daemonsets/status,deployments,deployments/scale,deployments/status
 [glw] extensions ingresses,ingresses/status,networkpolicies,replicasets,replicasets/scale
 [glw] extensions replicasets/status,replicationcontrollers/scale
 [glw] policy poddisruptionbudgets,poddisruptionbudgets/status
 [glw] networking.k8s.io ingresses,ingresses/status,networkpolicies
 [glw] resource.k8s.io resourceclaims,resourceclaims/status,resourceclaimtemplates
system:auth-delegator
 [c] authentication.k8s.io tokenreviews
 [c] authorization.k8s.io subjectaccessreviews
system:basic-user
 [c] authorization.k8s.io selfsubjectaccessreviews,selfsubjectrulesreviews
 [c] authentication.k8s.io selfsubjectreviews
 bind . group=system:authenticated
system:certificates.k8s.io:certificatesigningrequests:nodeclient
 [c] certificates.k8s.io certificatesigningrequests/nodeclient
system:certificates.k8s.io:certificatesigningrequests:selfnodeclient
 [c] certificates.k8s.io certificatesigningrequests/selfnodeclient
system:certificates.k8s.io:kube-apiserver-client-approver
 approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client
system:certificates.k8s.io:kube-apiserver-client-kubelet-approver
 approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client-kubelet
system:certificates.k8s.io:kubelet-serving-approver
 approve certificates.k8s.io signers kubernetes.io/kubelet-serving
system:certificates.k8s.io:legacy-unknown-approver
 approve certificates.k8s.io signers kubernetes.io/legacy-unknown
system:controller:attachdetach-controller
 [lw] core persistentvolumeclaims,persistentvolumes,pods
 [glw] core nodes
 [up] core nodes/status
 [cup] core,events.k8s.io events
 [glwcd] storage.k8s.io volumeattachments
 [glw] storage.k8s.io csidrivers,csinodes
 bind . account=attachdetach-controller
system:controller:certificate-controller
 [glwd] certificates.k8s.io certificatesigningrequests
 [u] certificates.k8s.io certificatesigningrequests/approval,certificatesigningrequests/status
 approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client-kubelet
 sign certificates.k8s.io signers kubernetes.io/kube-apiserver-client,kubernetes.io/kube-apiserver-client-kubelet,kubernetes.io/kubelet-serving,kubernetes.io/legacy-unknown
 [c] authorization.k8s.io subjectaccessreviews
 [cup] core,events.k8s.io events
 bind . account=certificate-controller
system:controller:clusterrole-aggregation-controller
 [glwup],escalate rbac.authorization.k8s.io clusterroles
 bind . account=clusterrole-aggregation-controller
system:controller:cronjob-controller
 [glwu] batch cronjobs
 [glwcupd] batch jobs
 [u] batch cronjobs/status,cronjobs/finalizers
 [lwd] core pods
 [cup] core,events.k8s.io events
 bind . account=cronjob-controller
system:controller:daemon-set-controller
 [glw] apps,extensions daemonsets
 [u] apps,extensions daemonsets/status,daemonsets/finalizers
 [lw] core nodes
 [lwcpd] core pods
 [c] core pods/binding
 [glwcupd] apps controllerrevisions
 [cup] core,events.k8s.io events
 bind . account=daemon-set-controller
system:controller:deployment-controller
 [glwu] apps,extensions deployments
 [u] apps,extensions deployments/status,deployments/finalizers
 [glwcupd] apps,extensions replicasets
 [glwu] core pods
 [cup] core,events.k8s.io events
 bind . account=deployment-controller
system:controller:disruption-controller
 [glw] apps,extensions deployments,replicasets
 [glw] core replicationcontrollers
 [glw] policy poddisruptionbudgets
 [glw] apps statefulsets
 [u] policy poddisruptionbudgets/status
 [up] core pods/status
 [g] * */scale
 [cup] core,events.k8s.io events
 bind . account=disruption-controller
system:controller:endpoint-controller
 [glw] core pods,services
 [glwcud] core endpoints
 [c] core endpoints/restricted
 [cup] core,events.k8s.io events
 bind . account=endpoint-controller
system:controller:endpointslice-controller
 [glw] core nodes,pods,services
 [u] core services/finalizers
 [glwcud] discovery.k8s.io endpointslices
 [cup] core,events.k8s.io events
 bind . account=endpointslice-controller
system:controller:endpointslicemirroring-controller
 [glw] core endpoints,services
 [u] core services/finalizers,endpoints/finalizers
 [glwcud] discovery.k8s.io endpointslices
 [cup] core,events.k8s.io events
 bind . account=endpointslicemirroring-controller
system:controller:ephemeral-volume-controller
 [glw] core pods
 [u] core pods/finalizers
 [glwc] core persistentvolumeclaims
 [cup] core,events.k8s.io events
 bind . account=ephemeral-volume-controller
system:controller:expand-controller
 [glwup] core persistentvolumes
 [up] core persistentvolumeclaims/status
 [glw] core persistentvolumeclaims
 [cup] core,events.k8s.io events
 [g] core services
 bind . account=expand-controller
system:controller:generic-garbage-collector
 [glwupd] * *
 [cup] core,events.k8s.io events
 bind . account=generic-garbage-collector
system:controller:horizontal-pod-autoscaler
 [glw] autoscaling horizontalpodautoscalers
 [u] autoscaling horizontalpodautoscalers/status
 [gu] * */scale
 [lw] core pods
 [lw] metrics.k8s.io pods
 [glw] custom.metrics.k8s.io *
 [glw] external.metrics.k8s.io *
 [cup] core,events.k8s.io events
 bind . account=horizontal-pod-autoscaler
system:controller:job-controller
 [glwup] batch jobs
 [u] batch jobs/status,jobs/finalizers
 [lwcpd] core pods
 [cup] core,events.k8s.io events
 bind . account=job-controller
system:controller:legacy-service-account-token-cleaner
 [g] core configmaps kube-apiserver-legacy-service-account-token-tracking
 [pd] core secrets
 bind . account=legacy-service-account-token-cleaner
system:controller:namespace-controller
 [glwd] core namespaces
 [u] core namespaces/finalize,namespaces/status
 [glwdD] * *
 bind . account=namespace-controller
system:controller:node-controller
 [glwupd] core nodes
 [up] core nodes/status,pods/status
 [glwd] core pods
 [cup] core,events.k8s.io events
 bind . account=node-controller
system:controller:persistent-volume-binder
 [glwcud] core persistentvolumes
 [u] core persistentvolumes/status,persistentvolumeclaims/status
 [glwu] core persistentvolumeclaims
 [glwcd] core pods
 [glw] storage.k8s.io storageclasses
 [lw] core nodes
 [cup] core,events.k8s.io events
 [w] core events
 [g] core services
 bind . account=persistent-volume-binder
system:controller:pod-garbage-collector
 [lwd] core pods
 [glw] core nodes
 [p] core pods/status
 bind . account=pod-garbage-collector
system:controller:pv-protection-controller
 [glwu] core persistentvolumes
 [cup] core,events.k8s.io events
 bind . account=pv-protection-controller
system:controller:pvc-protection-controller
 [glwu] core persistentvolumeclaims
 [glw] core pods
 [cup] core,events.k8s.io events
 bind . account=pvc-protection-controller
system:controller:replicaset-controller
 [glwu] apps,extensions replicasets
 [u] apps,extensions replicasets/status,replicasets/finalizers
 [lwcpd] core pods
 [cup] core,events.k8s.io events
 bind . account=replicaset-controller
system:controller:replication-controller
 [glwu] core replicationcontrollers
 [u] core replicationcontrollers/status,replicationcontrollers/finalizers
 [lwcpd] core pods
 [cup] core,events.k8s.io events
 bind . account=replication-controller
system:controller:resource-claim-controller
 [glw] core pods
 [u] core pods/finalizers
 [glwcd] resource.k8s.io resourceclaims
 [up] resource.k8s.io resourceclaims,resourceclaims/status
 [up] core pods/status
 [cup] core,events.k8s.io events
 bind . account=resource-claim-controller
system:controller:resourcequota-controller
 [lw] * *
 [u] core resourcequotas/status
 [cup] core,events.k8s.io events
 bind . account=resourcequota-controller
system:controller:root-ca-cert-publisher
 [cu] core configmaps
 [cup] core,events.k8s.io events
 bind . account=root-ca-cert-publisher
system:controller:route-controller
 [lw] core nodes
 [p] core nodes/status
 [cup] core,events.k8s.io events
 bind . account=route-controller
system:controller:selinux-warning-controller
 [cup] core,events.k8s.io events
 [glw] core persistentvolumes,persistentvolumeclaims,pods
 [glw] storage.k8s.io csidrivers
 bind . account=selinux-warning-controller
system:controller:service-account-controller
 [c] core serviceaccounts
 [cup] core,events.k8s.io events
 bind . account=service-account-controller
system:controller:service-cidrs-controller
 [glwup] networking.k8s.io servicecidrs
 [up] networking.k8s.io servicecidrs/finalizers,servicecidrs/status
 [glw] networking.k8s.io ipaddresses
 [cup] core,events.k8s.io events
 bind . account=service-cidrs-controller
system:controller:service-controller
 [glw] core services
 [up] core services/status
 [lw] core nodes
 [cup] core,events.k8s.io events
 bind . account=service-controller
system:controller:statefulset-controller
 [lw] core pods
 [glw] apps statefulsets
 [u] apps statefulsets/status,statefulsets/finalizers
 [gcupd] core pods
 [glwcupd] apps controllerrevisions
 [glwc] core persistentvolumeclaims
 [cup] core,events.k8s.io events
 [ud] core persistentvolumeclaims
 [u] core pods/finalizers
 bind . account=statefulset-controller
system:controller:ttl-after-finished-controller
 [glwd] batch jobs
 [cup] core,events.k8s.io events
 bind . account=ttl-after-finished-controller
system:controller:ttl-controller
 [lwup] core nodes
 [cup] core,events.k8s.io events
 bind . account=ttl-controller
system:controller:validatingadmissionpolicy-status-controller
 [glw] admissionregistration.k8s.io validatingadmissionpolicies
 [gup] admissionregistration.k8s.io validatingadmissionpolicies/status
 [cup] core,events.k8s.io events
 bind . account=validatingadmissionpolicy-status-controller
system:controller:volumeattributesclass-protection-controller
 [glw] core persistentvolumeclaims,persistentvolumes
 [glwu] storage.k8s.io volumeattributesclasses
 [cup] core,events.k8s.io events
 bind . account=volumeattributesclass-protection-controller
system:discovery
 [g] url /api,/api/*,/apis,/apis/*,/healthz,/livez,/openapi,/openapi/*,/readyz,/version
 [g] url /version/
 bind . group=system:authenticated
system:heapster
 [glw] core events,namespaces,nodes,pods
 [glw] extensions deployments
system:kube-aggregator
 [glw] core endpoints,services
system:kube-controller-manager
 [cup] core,events.k8s.io events
 [c] coordination.k8s.io leases
 [gu] coordination.k8s.io leases kube-controller-manager
 [c] core secrets,serviceaccounts,serviceaccounts/token
 [d] core secrets
 [g] core configmaps,namespaces,secrets,serviceaccounts
 [u] core secrets,serviceaccounts
 [c] authentication.k8s.io tokenreviews
 [c] authorization.k8s.io subjectaccessreviews
 [lw] * *
 bind . user=system:kube-controller-manager
system:kube-dns
 [lw] core endpoints,services
 bind . account=kube-dns
system:kube-scheduler
 [cup] core,events.k8s.io events
 [c] coordination.k8s.io leases
 [glwu] coordination.k8s.io leases kube-scheduler
 [glwcupdD] coordination.k8s.io leasecandidates
 [glw] core nodes,replicationcontrollers,services,persistentvolumeclaims,persistentvolumes
 [glw] core namespaces
 [glwd] core pods
 [c] core bindings,pods/binding
 [up] core pods/status
 [glw] apps,extensions replicasets
 [glw] apps statefulsets
 [glw] policy poddisruptionbudgets
 [c] authentication.k8s.io tokenreviews
 [c] authorization.k8s.io subjectaccessreviews
 [glw] storage.k8s.io csinodes,volumeattachments,csidrivers,csistoragecapacities
 [glw] resource.k8s.io deviceclasses,resourceslices
 [glwup] resource.k8s.io resourceclaims,resourceclaims/status
 [u] core pods/finalizers
 bind . user=system:kube-scheduler
system:kubelet-api-admin
 [glw] core nodes
 proxy core nodes
 * core nodes/log,nodes/metrics,nodes/proxy,nodes/stats,nodes/configz,nodes/healthz,nodes/pods
system:monitoring
 [g] url /healthz,/healthz/*,/livez,/livez/*,/metrics,/metrics/slis,/readyz,/readyz/*
 [g] core nodes/metrics
 bind . group=system:monitoring
system:node
 [c] authentication.k8s.io tokenreviews
 [c] authorization.k8s.io localsubjectaccessreviews,subjectaccessreviews
 [glw] core services,pods,configmaps,secrets
 [glwc] core nodes
 [up] core nodes/status,nodes,pods/status
 [cup] core events
 [cd] core pods
 [c] core pods/eviction,serviceaccounts/token
 [g] core persistentvolumeclaims,persistentvolumes,endpoints,serviceaccounts
 [glwc] certificates.k8s.io certificatesigningrequests
 [gcupd] coordination.k8s.io leases
 [g] storage.k8s.io volumeattachments
 [gup] core persistentvolumeclaims/status
 [glw] storage.k8s.io csidrivers
 [gcupd] storage.k8s.io csinodes
 [glw] node.k8s.io runtimeclasses
 [g] resource.k8s.io resourceclaims
 [D] resource.k8s.io resourceslices
 bind .
system:node-bootstrapper
 [glwc] certificates.k8s.io certificatesigningrequests
system:node-problem-detector
 [g] core nodes
 [p] core nodes/status
 [cup] core,events.k8s.io events
system:node-proxier
 [lw] core endpoints,services
 [glw] core nodes
 [cup] core,events.k8s.io events
 [lw] networking.k8s.io servicecidrs
 [lw] discovery.k8s.io endpointslices
 bind . user=system:kube-proxy
system:persistent-volume-provisioner
 [glwcd] core persistentvolumes
 [glwu] core persistentvolumeclaims
 [glw] storage.k8s.io storageclasses
 [w] core events
 [cup] core,events.k8s.io events
system:public-info-viewer
 [g] url /healthz,/livez,/readyz,/version,/version/
 bind . group=system:authenticated group=system:unauthenticated
system:service-account-issuer-discovery
 [g] url /.well-known/openid-configuration,/.well-known/openid-configuration/,/openid/v1/jwks
 [g] url /openid/v1/jwks/
 bind . group=system:serviceaccounts
system:volume-scheduler
 [glwup] core persistentvolumes,persistentvolumeclaims
 [glw] storage.k8s.io storageclasses
 bind . user=system:kube-scheduler
view
 into edit
 aggregated
kube-public/system:controller:bootstrap-signer
 [glw] core configmaps
 [u] core configmaps cluster-info
 [cup] core,events.k8s.io events
 bind . account=bootstrap-signer
kube-system/extension-apiserver-authentication-reader
 [glw] core configmaps extension-apiserver-authentication
 bind system::extension-apiserver-authentication-reader user=system:kube-controller-manager user=system:kube-scheduler
kube-system/system::leader-locking-kube-controller-manager
 [w] core configmaps
 [gu] core configmaps kube-controller-manager
 [glwcu] coordination.k8s.io leases,leasecandidates
 bind . user=system:kube-controller-manager account=kube-controller-manager account=leader-election-controller
kube-system/system::leader-locking-kube-scheduler
 [w] core configmaps
 [gu] core configmaps kube-scheduler
 [glwcu] coordination.k8s.io leases,leasecandidates
 bind . user=system:kube-scheduler account=kube-scheduler
kube-system/system:controller:bootstrap-signer
 [glw] core secrets
 bind . account=bootstrap-signer
kube-system/system:controller:cloud-provider
 [glwc] core configmaps
 bind . account=cloud-provider
kube-system/system:controller:token-cleaner
 [glwd] core secrets
 [cup] core,events.k8s.io events
 bind . account=token-cleaner
"""
