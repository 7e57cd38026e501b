# What the model does with each field of a pod, workload, Service, budget and autoscaler.
#
# A row is a struct of the API schema, and puts each of its fields in one class:
#   modelled:  a component of the model reads it and acts on it.
#   no effect: Kubernetes only stores it, or hands it to the program in the container.
#   ignored:   it can affect availability, but not in the model. This covers the fields within it.
#
# `field=pattern` classifies some values of a field, or some keys of a map, apart from the others.
# `field!=default` gives the default of an ignored field. Without it, the default is empty.

Pod, Deployment, ReplicaSet, ReplicationController, StatefulSet, DaemonSet, Job, CronJob:
  modelled: apiVersion kind metadata spec status
Service, PodDisruptionBudget, HorizontalPodAutoscaler, PersistentVolumeClaim:
  modelled: apiVersion kind metadata spec status
PodTemplateSpec, JobTemplateSpec:
  modelled: metadata spec

ObjectMeta:
  modelled: >
    name namespace generateName labels ownerReferences finalizers uid resourceVersion generation
    creationTimestamp deletionTimestamp deletionGracePeriodSeconds
    annotations=controller.kubernetes.io/pod-deletion-cost
    annotations=service.kubernetes.io/topology-mode
    annotations=service.kubernetes.io/topology-aware-hints
    annotations=kubectl.kubernetes.io/restartedAt
  no effect: annotations managedFields selfLink
  ignored:
    Nothing injects sidecars: >
      annotations=sidecar.istio.io/* labels=sidecar.istio.io/inject annotations=proxy.istio.io/config
      annotations=*linkerd.io/* annotations=consul.hashicorp.com/connect-inject
      annotations=vault.hashicorp.com/agent-inject annotations=dapr.io/enabled
    No node autoscaler or descheduler obeys it: >
      annotations=cluster-autoscaler.kubernetes.io/* annotations=karpenter.sh/do-not-*
      annotations=descheduler.alpha.kubernetes.io/*
    Nothing restarts pods when their configuration changes: annotations=*reloader.stakater.com/*
    All load balancers behave alike: >
      annotations=service.beta.kubernetes.io/* annotations=cloud.google.com/*
      annotations=networking.gke.io/* annotations=metallb.*
    There is one pod network, with no limits and no proxy but kube-proxy: >
      annotations=kubernetes.io/*gress-bandwidth annotations=k8s.v1.cni.cncf.io/networks
      annotations=service.cilium.io/* labels=service.kubernetes.io/service-proxy-name
OwnerReference: {modelled: apiVersion kind name uid controller blockOwnerDeletion}
ManagedFieldsEntry: {no effect: apiVersion fieldsType fieldsV1 manager operation subresource time}
LabelSelector: {modelled: matchLabels matchExpressions}
LabelSelectorRequirement, NodeSelectorRequirement: {modelled: key operator values}

# Pods

PodSpec:
  modelled: >
    containers initContainers volumes restartPolicy terminationGracePeriodSeconds
    activeDeadlineSeconds readinessGates nodeName nodeSelector affinity tolerations
    topologySpreadConstraints schedulerName schedulingGates priority priorityClassName
    preemptionPolicy resources overhead resourceClaims runtimeClassName serviceAccount
    serviceAccountName securityContext os hostNetwork hostIPC hostPID hostUsers hostname subdomain
    hostAliases dnsPolicy dnsConfig
  no effect: automountServiceAccountToken enableServiceLinks hostnameOverride shareProcessNamespace
  ignored:
    There is no registry, and a pull takes no time: imagePullSecrets
    Ephemeral containers never run: ephemeralContainers
    Pods are scheduled one at a time: schedulingGroup
    A host name that is too long does not stop the pod: setHostnameAsFQDN
PodOS:
  modelled: name
  ignored: {A kubelet admits pods of any operating system: name=windows}
PodReadinessGate: {modelled: conditionType}
PodSchedulingGate: {modelled: name}
PodResourceClaim: {modelled: name resourceClaimName resourceClaimTemplateName}
HostAlias: {modelled: hostnames, no effect: ip}
PodDNSConfig:
  modelled: nameservers searches
  ignored: {The resolver has its default options: options}

Affinity: {modelled: nodeAffinity podAffinity podAntiAffinity}
NodeAffinity, PodAffinity, PodAntiAffinity:
  modelled: >
    requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution
NodeSelector: {modelled: nodeSelectorTerms}
NodeSelectorTerm: {modelled: matchExpressions matchFields}
PreferredSchedulingTerm: {modelled: preference weight}
WeightedPodAffinityTerm: {modelled: podAffinityTerm weight}
PodAffinityTerm:
  modelled: labelSelector matchLabelKeys mismatchLabelKeys namespaceSelector namespaces topologyKey
Toleration: {modelled: key operator value effect tolerationSeconds}
TopologySpreadConstraint:
  modelled: >
    topologyKey maxSkew whenUnsatisfiable labelSelector matchLabelKeys minDomains nodeAffinityPolicy
    nodeTaintsPolicy

# Containers

Container:
  modelled: >
    name image ports resources env envFrom volumeMounts lifecycle startupProbe livenessProbe
    readinessProbe restartPolicy restartPolicyRules securityContext
  no effect: >
    command args workingDir stdin stdinOnce tty terminationMessagePath terminationMessagePolicy
    volumeDevices resizePolicy
  ignored:
    There is no registry, and a pull takes no time: imagePullPolicy!=IfNotPresent
ContainerPort: {modelled: name containerPort protocol hostPort hostIP}
ResourceRequirements:
  modelled: requests limits
  no effect: claims
  ignored: {A pod that exceeds this limit is not evicted: limits=ephemeral-storage}
ResourceClaim: {no effect: name request}
ContainerResizePolicy:
  no effect: resourceName restartPolicy
  ignored: {A resize never restarts a container: restartPolicy=RestartContainer}
ContainerRestartRule:
  modelled: action exitCodes
  ignored: {Only the container that exited is restarted: action=RestartAllContainers}
ContainerRestartRuleOnExitCodes: {modelled: operator values}

EnvVar: {modelled: name value valueFrom}
EnvVarSource:
  modelled: configMapKeyRef secretKeyRef
  no effect: fieldRef resourceFieldRef
  ignored: {A missing file or key does not stop the container: fileKeyRef}
EnvFromSource: {modelled: configMapRef secretRef prefix}
ConfigMapKeySelector, SecretKeySelector: {modelled: name key optional}
ConfigMapEnvSource, SecretEnvSource: {modelled: name optional}
ObjectFieldSelector: {no effect: apiVersion fieldPath}
ResourceFieldSelector: {no effect: containerName divisor resource}

Lifecycle:
  modelled: postStart preStop
  ignored: {Every container is stopped with SIGTERM: stopSignal!=SIGTERM}
LifecycleHandler: {modelled: exec sleep httpGet tcpSocket}
Probe:
  modelled: >
    exec httpGet tcpSocket grpc initialDelaySeconds periodSeconds timeoutSeconds successThreshold
    failureThreshold terminationGracePeriodSeconds
ExecAction: {modelled: command}
SleepAction: {modelled: seconds}
HTTPGetAction:
  modelled: port
  no effect: path scheme httpHeaders
  ignored: {A probe always goes to its own container: host}
TCPSocketAction:
  modelled: port
  ignored: {A probe always goes to its own container: host}
GRPCAction: {modelled: port, no effect: service}
HTTPHeader: {no effect: name value}

# Pod Security admission reads most of these.

PodSecurityContext:
  modelled: runAsNonRoot runAsUser seccompProfile appArmorProfile seLinuxOptions windowsOptions
  no effect: runAsGroup supplementalGroups supplementalGroupsPolicy
  ignored:
    Changing the owner or label of a volume's files takes no time: >
      fsGroup fsGroupChangePolicy!=Always seLinuxChangePolicy
    A kubelet allows every sysctl that Pod Security admits: sysctls
SecurityContext:
  modelled: >
    runAsNonRoot runAsUser privileged allowPrivilegeEscalation capabilities procMount seccompProfile
    appArmorProfile seLinuxOptions windowsOptions
  no effect: runAsGroup readOnlyRootFilesystem
Capabilities: {modelled: add drop}
SeccompProfile, AppArmorProfile:
  modelled: type
  ignored: {Every node has every profile: localhostProfile}
SELinuxOptions: {modelled: type user role, no effect: level}
WindowsSecurityContextOptions:
  modelled: hostProcess
  no effect: gmsaCredentialSpec gmsaCredentialSpecName runAsUserName

# Volumes

Volume:
  modelled: name persistentVolumeClaim configMap secret projected hostPath emptyDir
  no effect: downwardAPI
  ignored:
    Only tests and serve create a claim for it: ephemeral
    It is mounted at once, and needs no attachment or server: >
      csi image nfs iscsi fc rbd cephfs glusterfs awsElasticBlockStore azureDisk azureFile
      gcePersistentDisk cinder flexVolume flocker gitRepo photonPersistentDisk portworxVolume quobyte
      scaleIO storageos vsphereVolume
VolumeMount:
  modelled: name subPath
  no effect: mountPath mountPropagation readOnly recursiveReadOnly
  ignored: {The mount follows changes of its ConfigMap or Secret: subPathExpr}
VolumeDevice: {no effect: name devicePath}
EmptyDirVolumeSource:
  ignored: {The volume uses no memory or disk: medium sizeLimit}
HostPathVolumeSource:
  no effect: path
  ignored: {Every node has every path: type!=*OrCreate}
ConfigMapVolumeSource: {modelled: name items optional, no effect: defaultMode}
SecretVolumeSource: {modelled: secretName items optional, no effect: defaultMode}
ConfigMapProjection, SecretProjection: {modelled: name items optional}
KeyToPath: {modelled: key, no effect: path mode}
ProjectedVolumeSource: {modelled: sources, no effect: defaultMode}
VolumeProjection:
  modelled: configMap secret
  no effect: downwardAPI serviceAccountToken
  ignored: {A pod does not wait for certificates: clusterTrustBundle podCertificate}
ServiceAccountTokenProjection: {no effect: audience expirationSeconds path}
DownwardAPIVolumeSource: {no effect: items defaultMode}
DownwardAPIProjection: {no effect: items}
DownwardAPIVolumeFile: {no effect: path mode fieldRef resourceFieldRef}
PersistentVolumeClaimVolumeSource: {modelled: claimName, no effect: readOnly}
PersistentVolumeClaimSpec:
  modelled: accessModes resources selector storageClassName volumeMode volumeName
  ignored:
    A volume is provisioned without its source or attributes: >
      dataSource dataSourceRef volumeAttributesClassName
VolumeResourceRequirements: {modelled: requests, no effect: limits}

# Workloads

DeploymentSpec:
  modelled: replicas selector template strategy minReadySeconds paused revisionHistoryLimit
    progressDeadlineSeconds
DeploymentStrategy, StatefulSetUpdateStrategy, DaemonSetUpdateStrategy:
  modelled: type rollingUpdate
RollingUpdateDeployment, RollingUpdateDaemonSet: {modelled: maxSurge maxUnavailable}
ReplicaSetSpec, ReplicationControllerSpec: {modelled: replicas selector template minReadySeconds}
DaemonSetSpec: {modelled: selector template updateStrategy minReadySeconds revisionHistoryLimit}
StatefulSetSpec:
  modelled: >
    replicas selector template updateStrategy minReadySeconds revisionHistoryLimit serviceName
    podManagementPolicy ordinals volumeClaimTemplates persistentVolumeClaimRetentionPolicy
RollingUpdateStatefulSetStrategy: {modelled: partition maxUnavailable}
StatefulSetOrdinals: {modelled: start}
StatefulSetPersistentVolumeClaimRetentionPolicy: {modelled: whenDeleted whenScaled}
JobSpec:
  modelled: >
    template selector manualSelector parallelism completions completionMode suspend managedBy
    activeDeadlineSeconds backoffLimit backoffLimitPerIndex maxFailedIndexes podFailurePolicy
    podReplacementPolicy successPolicy ttlSecondsAfterFinished
PodFailurePolicy, SuccessPolicy: {modelled: rules}
PodFailurePolicyRule: {modelled: action onExitCodes onPodConditions}
PodFailurePolicyOnExitCodesRequirement: {modelled: containerName operator values}
PodFailurePolicyOnPodConditionsPattern: {modelled: type status}
SuccessPolicyRule: {modelled: succeededCount succeededIndexes}
CronJobSpec:
  modelled: >
    schedule timeZone jobTemplate concurrencyPolicy startingDeadlineSeconds suspend
    successfulJobsHistoryLimit failedJobsHistoryLimit

# Services, budgets and autoscalers

ServiceSpec:
  modelled: >
    type selector ports clusterIP clusterIPs externalName publishNotReadyAddresses
    internalTrafficPolicy externalTrafficPolicy trafficDistribution sessionAffinity
    sessionAffinityConfig
  no effect: healthCheckNodePort
  ignored:
    No request uses these addresses: externalIPs
    All traffic is IPv4: ipFamilies!=IPv4 ipFamilyPolicy!=SingleStack
    All load balancers behave alike: >
      loadBalancerClass loadBalancerIP loadBalancerSourceRanges allocateLoadBalancerNodePorts!=true
ServicePort:
  modelled: name port targetPort nodePort protocol
  no effect: appProtocol
  ignored: {No flow stays with a pod that has gone: protocol=UDP}
SessionAffinityConfig: {modelled: clientIP}
ClientIPConfig: {modelled: timeoutSeconds}

PodDisruptionBudgetSpec: {modelled: selector minAvailable maxUnavailable unhealthyPodEvictionPolicy}

HorizontalPodAutoscalerSpec: {modelled: scaleTargetRef minReplicas maxReplicas metrics behavior}
v1/HorizontalPodAutoscalerSpec:
  modelled: scaleTargetRef minReplicas maxReplicas targetCPUUtilizationPercentage
CrossVersionObjectReference:
  modelled: kind name
  no effect: apiVersion
  ignored: {It is not scaled: kind=ReplicationController}
HorizontalPodAutoscalerBehavior: {modelled: scaleUp scaleDown}
HPAScalingRules: {modelled: policies selectPolicy stabilizationWindowSeconds tolerance}
HPAScalingPolicy: {modelled: type value periodSeconds}
MetricSpec: {modelled: type resource containerResource pods object external}
ResourceMetricSource: {modelled: name target}
ContainerResourceMetricSource: {modelled: name container target}
PodsMetricSource, ExternalMetricSource: {modelled: metric target}
ObjectMetricSource: {modelled: describedObject metric target}
MetricTarget: {modelled: type value averageValue averageUtilization}
MetricIdentifier:
  modelled: name
  ignored: {A metric is identified by its name alone: selector}
