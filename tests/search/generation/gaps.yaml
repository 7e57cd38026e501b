# What generated clusters do not vary. Each section maps a reason to the names that it covers.

modules:  # what only these read is not listed
  The API server's own tests vary the inputs of this admission plugin:
    - apiserver/admission/service_account.py
    - apiserver/admission/default_classes.py
    - apiserver/admission/pod_security.py
    - apiserver/admission/pod_security_standards.py
    - apiserver/admission/pod_volumes.py
    - apiserver/admission/validating_policy.py
  It calls webhooks, which generated clusters do not have:
    - apiserver/admission/webhook_requests.py
    - apiserver/admission/real_webhooks.py
  It runs only in a served cluster:
    - controllers/endpoint_mirroring.py
    - controllers/role_aggregation.py
    - controllers/root_ca.py
  DNS settings, Ingresses, Gateways and NetworkPolicies come from variants and users' manifests:
    - api/network_policy.py
    - services/gateway.py
    - services/ingress.py
    - services/network_policy.py
    - services/resolver.py
  Devices are generated only for a real scheduler (generation/devices.py):
    - api/devices.py
    - scheduler/devices.py
    - scheduler/device_selectors.py

kinds:
  Devices are generated only for a real scheduler: [DeviceClass, ResourceClaim, ResourceClaimTemplate, ResourceSlice]
  Its controller creates it, and users patch it: [EndpointSlice]
  Custom resources come from variants and users' manifests: [CustomResourceDefinition]

constant:
  The API server sets it:
    [ObjectMeta.creationTimestamp, ObjectMeta.deletionGracePeriodSeconds, ObjectMeta.deletionTimestamp,
     ObjectMeta.generation, ObjectMeta.resourceVersion, ObjectMeta.selfLink, ObjectMeta.uid]
  Components write it during a run:
    [Lease.spec, NodeCondition.lastHeartbeatTime, NodeCondition.lastTransitionTime,
     NodeStatus.volumesAttached, NodeStatus.volumesInUse]
  The source names it only to give it a default:
    [ConfigMapVolumeSource.defaultMode, ProjectedVolumeSource.defaultMode, SecretVolumeSource.defaultMode,
     Container.terminationMessagePath, Container.terminationMessagePolicy, PodSpec.dnsPolicy,
     AWSElasticBlockStoreVolumeSource.fsType, AzureDiskVolumeSource.cachingMode, AzureDiskVolumeSource.fsType,
     CSIPersistentVolumeSource.fsType, CSIVolumeSource.fsType, CephFSPersistentVolumeSource.user,
     CinderPersistentVolumeSource.fsType, CinderVolumeSource.fsType, GCEPersistentDiskVolumeSource.fsType,
     ISCSIPersistentVolumeSource.fsType, ISCSIPersistentVolumeSource.iscsiInterface, ISCSIVolumeSource.fsType,
     ISCSIVolumeSource.iscsiInterface, LocalVolumeSource.fsType, RBDPersistentVolumeSource.fsType,
     RBDPersistentVolumeSource.keyring, RBDPersistentVolumeSource.user, RBDVolumeSource.fsType,
     RBDVolumeSource.keyring, RBDVolumeSource.user]
  It decides whether a shell keeps SIGTERM, and generated containers run no shell:
    [Container.args, PodSpec.hostPID, PodSpec.shareProcessNamespace]
  The source names it only to forbid it in an ephemeral container: [Container.restartPolicyRules]
  Only the modules above act on it:
    [ClusterRole.rules, Role.rules, NetworkPolicy.spec, PodSpec.automountServiceAccountToken,
     PodSpec.imagePullSecrets, ServiceAccount.automountServiceAccountToken, ServiceAccount.imagePullSecrets]
  It changes only the variables of a hook's command, and generated hooks use none: [EnvFromSource.prefix]
  Generated autoscalers keep the default, around which their loads are chosen: [HPAScalingRules.tolerance]
  It refers to a device: [ResourceRequirements.claims]
  Only a PersistentVolume's source of this name is read: [Volume.azureFile, Volume.cephfs, Volume.glusterfs, Volume.nfs]
  The scheduler reads readOnly and pool only for a pod's inline GCE, EBS, iSCSI and RBD disks:
    [AzureDiskVolumeSource.readOnly, AzureFilePersistentVolumeSource.readOnly, CSIPersistentVolumeSource.readOnly,
     CSIVolumeSource.readOnly, CephFSPersistentVolumeSource.readOnly, CinderPersistentVolumeSource.readOnly,
     CinderVolumeSource.readOnly, GlusterfsPersistentVolumeSource.readOnly, ISCSIPersistentVolumeSource.readOnly,
     NFSVolumeSource.readOnly, RBDPersistentVolumeSource.pool, RBDPersistentVolumeSource.readOnly]
  The kubelet reads secretRef only in envFrom:
    [CephFSPersistentVolumeSource.secretRef, CinderPersistentVolumeSource.secretRef, CinderVolumeSource.secretRef,
     ISCSIPersistentVolumeSource.secretRef, ISCSIVolumeSource.secretRef, RBDPersistentVolumeSource.secretRef,
     RBDVolumeSource.secretRef]
  The name in the source means a field of another struct, or a quota's resource:
    [AzureDiskVolumeSource.kind, CephFSPersistentVolumeSource.path, NodeCondition.message, NodeCondition.reason,
     NodeStatus.addresses, NodeStatus.phase, ObjectReference.fieldPath, ObjectReference.resourceVersion,
     ServiceAccount.secrets]
  The same line of the controller reads the name of a Resource or Pods metric, which varies:
    [ContainerResourceMetricSource.name, ExternalMetricSource.metric]
  It decides only the delay that a test assumes for a load balancer: [NodeSpec.providerID, ServiceSpec.loadBalancerClass]

equal: {}

edit rejected:  # users attempt an edit, and the API server rejects it
  A workload's selector is immutable:
    [DaemonSetSpec.selector, DeploymentSpec.selector, JobSpec.selector, ReplicaSetSpec.selector, StatefulSetSpec.selector]
  A Job's policies and manager are immutable:
    [JobSpec.backoffLimitPerIndex, JobSpec.managedBy, JobSpec.podFailurePolicy, JobSpec.successPolicy,
     PodFailurePolicy.rules, PodFailurePolicyOnExitCodesRequirement.containerName,
     PodFailurePolicyOnExitCodesRequirement.operator, PodFailurePolicyOnExitCodesRequirement.values,
     PodFailurePolicyOnPodConditionsPattern.status, PodFailurePolicyOnPodConditionsPattern.type,
     PodFailurePolicyRule.action, PodFailurePolicyRule.onExitCodes, PodFailurePolicyRule.onPodConditions,
     SuccessPolicy.rules, SuccessPolicyRule.succeededCount, SuccessPolicyRule.succeededIndexes]
  A PersistentVolume's source is immutable:
    [AzureFilePersistentVolumeSource.secretName, CSIPersistentVolumeSource.driver, CSIPersistentVolumeSource.volumeHandle,
     CinderPersistentVolumeSource.volumeID, GlusterfsPersistentVolumeSource.path, ISCSIPersistentVolumeSource.iqn,
     LocalVolumeSource.path, NFSVolumeSource.path, RBDPersistentVolumeSource.image,
     PersistentVolumeSpec.awsElasticBlockStore, PersistentVolumeSpec.azureDisk, PersistentVolumeSpec.azureFile,
     PersistentVolumeSpec.cephfs, PersistentVolumeSpec.cinder, PersistentVolumeSpec.csi,
     PersistentVolumeSpec.gcePersistentDisk, PersistentVolumeSpec.glusterfs, PersistentVolumeSpec.hostPath,
     PersistentVolumeSpec.iscsi, PersistentVolumeSpec.local, PersistentVolumeSpec.nfs, PersistentVolumeSpec.rbd]
  It is immutable:
    [ControllerRevision.data, PersistentVolumeClaimSpec.selector, PriorityClass.preemptionPolicy, PriorityClass.value,
     Secret.type, ServiceSpec.clusterIP, StatefulSetSpec.serviceName, StatefulSetSpec.volumeClaimTemplates,
     StorageClass.provisioner, VolumeResourceRequirements.limits]

not edited:
  Another namespace means another object: [ObjectMeta.namespace]

keys:  # well-known labels, annotations, taints and finalizers that no manifest or patch has
  A controller writes it during a run:
    [batch.kubernetes.io/job-index-failure-count, batch.kubernetes.io/job-index-ignored-failure-count,
     kubernetes.io/pv-protection, kubernetes.io/pvc-protection, pv.kubernetes.io/bind-completed]
  Admission writes it, and nothing reads it: [kubernetes.io/limit-ranger]
  Only a real binder writes it, for the simulated provisioner: [volume.kubernetes.io/storage-provisioner]
  Automatic topology hints come from users' manifests, and only they read the role of a node:
    [node-role.kubernetes.io/control-plane, node-role.kubernetes.io/master,
     service.kubernetes.io/topology-aware-hints, service.kubernetes.io/topology-mode]
  Only a query reads it, and no controller: [node.kubernetes.io/exclude-from-external-load-balancers]
  It decides only the delay that a test assumes for a load balancer:
    [k8s.io/cloud-provider-aws, service.beta.kubernetes.io/aws-load-balancer-]

variations:  # those that change no initial object
  It is invalid, and serves as an edit that must be rejected: ["CronJob: zone in schedule"]
