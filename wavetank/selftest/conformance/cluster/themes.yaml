# Themes from which cluster scenarios are generated. A move is [METHOD Kind[/subresource] WHICH
# [STATE...], body]. WHICH is an object name, or `one` or `all` of the objects in the given states.
# Placeholders: STORY is the scenario's name, NOW and SOON (3 s later) are timestamps, ROUND is the
# round number and PLACE is the object's number, from 1. The moves in a list are made together.
# Timers expire between rounds.

parts:
  - &web {matchLabels: {app: web}}
  - &c [{name: c, image: "web:1"}]
  - &grace !or [0, 0, 300]
  - &placed {nodeName: n, terminationGracePeriodSeconds: *grace, containers: *c}
  - &template {metadata: {labels: {app: web}}, spec: *placed}
  - &image {spec: {template: {spec: {containers: [{name: c, image: !or ["web:1", "web:2", "web:3", "web:4"]}]}}}}
  - &policy {propagationPolicy: !or [Background, Foreground, Orphan]}
  - &up {phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: NOW}]}
  - &down {phase: Running, conditions: [{type: Ready, status: "False", lastTransitionTime: NOW}]}
  - &ready [patch Pod/status one live unready bound, {status: *up}]
  - &all-ready [patch Pod/status all live unready bound staying, {status: *up}]
  - &unready [patch Pod/status one live ready, {status: *down}]
  - &ends [patch Pod/status one live bound, {status: {<<: *down, phase: !or [Failed, Failed, Succeeded]}}]
  - &delete [delete Pod one staying, {}]
  - &stopped [delete Pod all terminating, {gracePeriodSeconds: 0}]
  - &relabel [patch Pod one, {metadata: {labels: {app: !or [web, other]}}}]
  - &disown [patch Pod one, {metadata: {ownerReferences: null}}]
  - &mishap !or [*unready, *unready, *ends, *delete, *relabel, *disown]
  - &room {cpu: "2", memory: 4Gi, pods: "6"}
  - &untainted {spec: {taints: null}}
  - &taint {spec: {taints: !or [null, null, [{key: k, effect: NoSchedule}], [{key: k, effect: NoExecute}], [{key: k, effect: PreferNoSchedule}]]}}
  - &node-a [create Node STORY-a, {metadata: {labels: {host: a, disk: ssd, topology.kubernetes.io/zone: x}}, status: &node {allocatable: *room, conditions: [{type: Ready, status: "True"}]}}]
  - &node-b [create Node STORY-b, {metadata: {labels: {host: b, disk: ssd, topology.kubernetes.io/zone: z}}, status: *node}]
  - &node-c [create Node STORY-c, {metadata: {labels: {host: c, disk: ssd, topology.kubernetes.io/zone: z}}, status: *node}]
  - &open-a [patch Node STORY-a, *untainted]
  - &open-b [patch Node STORY-b, *untainted]
  - &open-c [patch Node STORY-c, *untainted]
  - &in-order  # so that no two nodes have the same score
    preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 100, preference: {matchExpressions: [{key: host, operator: In, values: [a]}]}}
      - {weight: 43, preference: {matchExpressions: [{key: host, operator: In, values: [b]}]}}

deployments:
  kinds: [Deployment, ReplicaSet, Pod]
  first:
    - &deployment
      - create Deployment web
      - metadata: {annotations: !or [omit, {kubernetes.io/change-cause: first}]}
        spec:
          {replicas: !or [1, 2, 3], selector: *web, template: *template, minReadySeconds: !or [0, 0, 0, 13],
           progressDeadlineSeconds: !or [23, 23, 600, 2147483647], revisionHistoryLimit: !or [0, 1, 10], paused: !or [false, false, false, false, true],
           strategy: !or [omit, {type: Recreate}, {rollingUpdate: {maxSurge: !or [0, 1, 50%], maxUnavailable: !or [1, 10%, 50%]}}]}
  moves:
    [*deployment, *deployment, *ready, *all-ready, *all-ready, *all-ready, *all-ready, *stopped, *stopped, *stopped, *mishap,
     [patch Deployment web, *image], [patch Deployment web, *image],
     [patch Deployment web, {spec: {replicas: !or [0, 1, 2, 3, 5]}}],
     [patch Deployment web, !or [{spec: {paused: !or [true, false, false]}}, {spec: {paused: !or [true, false]}}, {spec: {minReadySeconds: !or [0, 13]}},
       {metadata: {annotations: !or [{note: rROUND}, {deprecated.deployment.rollback.to: !or ["0", "1", "2", "9"]}]}}]],
     !or [[delete Deployment web, *policy], [delete ReplicaSet one, {}], [patch ReplicaSet one, {metadata: {ownerReferences: null}}], [patch Deployment web, {spec: {paused: false}}]]]

replicas:
  kinds: [ReplicaSet, ReplicationController, Pod]
  first:
    - &replicas [create ReplicaSet web, {metadata: {finalizers: !or [omit, omit, [example.com/f]]}, spec: {replicas: 2, selector: *web, minReadySeconds: !or [0, 13], template: {metadata: {labels: {app: web, tier: a}, annotations: {a: b}}, spec: *placed}}}]
    - [create ReplicationController other, {spec: {replicas: 1, template: {metadata: {labels: {app: other}}, spec: *placed}}}]
  moves:
    [*replicas, *replicas, *ready, *all-ready, *stopped, *mishap, *mishap,
     [create Pod stray-ROUND, {metadata: {labels: {app: web}, annotations: {controller.kubernetes.io/pod-deletion-cost: !or [1ROUND, -ROUND]}}, spec: *placed}],
     [!or [patch ReplicaSet web, patch ReplicationController other], {spec: {replicas: !or [0, 1, 3, 4]}}],
     [patch ReplicaSet one terminating, {metadata: {finalizers: null}}], !or [[delete ReplicaSet web, *policy], *ready]]

sets:
  kinds: [StatefulSet, ControllerRevision, Pod, PersistentVolumeClaim]
  first:
    - &set
      - create StatefulSet web
      - spec:
          {replicas: !or [1, 2, 3], selector: *web, template: *template, serviceName: web, minReadySeconds: !or [0, 0, 13],
           podManagementPolicy: !or [OrderedReady, Parallel], revisionHistoryLimit: !or [0, 1, 10], ordinals: !or [omit, omit, {start: 2}],
           updateStrategy: !or [omit, omit, {type: OnDelete}, {rollingUpdate: {partition: !or [0, 1], maxUnavailable: !or [1, 2, 50%]}}],
           persistentVolumeClaimRetentionPolicy: &retention {whenDeleted: !or [Retain, Delete], whenScaled: !or [Retain, Delete]},
           volumeClaimTemplates: !or [omit, &claims [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], *claims]}
  moves:
    [*set, *set, *ready, *all-ready, *all-ready, *all-ready, *all-ready, *all-ready, *stopped, *stopped, *stopped, !or [*unready, *ends, *delete, *disown],
     [patch StatefulSet web, *image], [patch StatefulSet web, {spec: {replicas: !or [0, 1, 2, 3, 4]}}],
     !or [[patch StatefulSet web, {spec: {persistentVolumeClaimRetentionPolicy: *retention}}], [patch StatefulSet web, {spec: {ordinals: {start: !or [0, 1]}}}],
          [patch StatefulSet web, {spec: {updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: !or [0, 2]}}}}],
          [patch Pod one, {metadata: {labels: {statefulset.kubernetes.io/pod-name: wrong}}}], [delete StatefulSet web, *policy]]]

daemons:
  kinds: [DaemonSet, ControllerRevision, Pod, Node]
  first:
    [*node-a, *node-b, *node-c, *open-a, *open-b, !or [*open-b, *open-c],
     &daemon [create DaemonSet web, {spec: {selector: *web, minReadySeconds: !or [0, 0, 13], revisionHistoryLimit: !or [0, 1, 10],
       updateStrategy: !or [{type: OnDelete}, {rollingUpdate: {maxUnavailable: !or [3, 70%]}}, {rollingUpdate: {maxUnavailable: 0, maxSurge: 3}}, {rollingUpdate: {maxUnavailable: 0, maxSurge: 70%}}],
       template: {metadata: {labels: {app: web}}, spec: {containers: *c, terminationGracePeriodSeconds: *grace, nodeSelector: {story: STORY, disk: ssd}, hostNetwork: !or [omit, true],
         affinity: !or [omit, omit, {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: host, operator: NotIn, values: [b]}]}]}}}],
         tolerations: !or [omit, omit, [{key: k, operator: Exists, effect: NoSchedule}], [{key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 500}]]}}}}]]
  moves:
    [*daemon, *daemon, *ready, *ready, *all-ready, *all-ready, *stopped, *stopped, *mishap, *mishap, *node-c,
     [patch DaemonSet web, *image], [patch DaemonSet web, *image], [patch Node one, *taint],
     !or [[patch Node one, {metadata: {labels: {disk: !or [ssd, hdd]}}}], [patch Node all, {metadata: {labels: {disk: ssd}}}], [delete Node STORY-c, {}], [delete DaemonSet web, *policy],
          [create Pod stray-ROUND, {metadata: {labels: {app: web}}, spec: {nodeName: STORY-a, containers: *c}}]]]

jobs:
  kinds: [Job, Pod]
  first:
    - &job
      - create Job work
      - spec: !or
          - &any-job
            {parallelism: !or [1, 2, 3], completions: !or [omit, 2, 4], backoffLimit: !or [0, 1, 2, 6], suspend: !or [false, false, false, true],
             activeDeadlineSeconds: !or [omit, omit, 43], ttlSecondsAfterFinished: !or [omit, 0, 13], podReplacementPolicy: !or [omit, Failed],
             template: {spec: {nodeName: n, terminationGracePeriodSeconds: 3, containers: [{name: c, image: "web:1"}, {name: d, image: d}], restartPolicy: Never}}}
          - {<<: *any-job, template: {spec: {nodeName: n, terminationGracePeriodSeconds: 3, containers: *c, restartPolicy: OnFailure}}}
          - <<: *any-job
            podFailurePolicy:
              rules: !some
                - {action: !or [FailJob, Ignore, Count], onExitCodes: {containerName: !or [omit, c, d], operator: !or [In, NotIn], values: [42]}}
                - &disrupted {action: !or [Ignore, FailJob], onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  moves:
    - *job
    - &of-jobs !or
      - *ready
      - &succeeds [patch Pod/status one live, {status: {<<: *down, phase: Succeeded, containerStatuses: [{name: c, state: {terminated: {exitCode: 0, finishedAt: NOW}}}]}}]
      - *succeeds
      - &fails
        - patch Pod/status one live
        - status: &failed
            {phase: Failed, conditions: !or [[], [{type: DisruptionTarget, status: !or ["True", "False"]}]],
             containerStatuses: [{name: c, state: {terminated: {exitCode: !or [0, 1, 1, 42, 42], finishedAt: !or [SOON, &long-ago "2020-01-01T00:00:00Z", *long-ago]}}},
                                 {name: d, state: {terminated: {exitCode: !or [0, 0, 42], finishedAt: *long-ago}}}]}
      - *fails
      - [patch Pod/status all live terminating, {status: *failed}]
      - [patch Pod/status all live terminating, {status: *failed}]
      - !or [*delete, *stopped, [patch Pod/status one live, {status: {<<: *down, containerStatuses: [{name: c, restartCount: !or [1, 2]}]}}]]
      - [patch Job one Suspended, {spec: {suspend: false}}]
      - [patch Job work, {spec: !or [{suspend: true}, {parallelism: !or [0, 1, 3]}, {ttlSecondsAfterFinished: 13}]}]
      - [delete Job one Complete, &with-pods {propagationPolicy: Background}]
      - [delete Job one Failed, *with-pods]
      - !or [*ready, *ready, [delete Job work, *policy]]

indexes:
  kinds: [Job, Pod]
  first:
    - &indexed
      - create Job work
      - spec: !or
          - &by-index
            {<<: *any-job, completionMode: Indexed, completions: !or [3, 5], backoffLimit: !or [omit, 2], activeDeadlineSeconds: omit,
             successPolicy: !or [omit, {rules: !some [{succeededIndexes: "0,2"}, {succeededCount: 3}, {succeededIndexes: 1-2, succeededCount: 1}]}]}
          - &each-index
            {<<: *by-index, backoffLimitPerIndex: !or [0, 1, 1, 2], maxFailedIndexes: !or [omit, 0, 1],
             podFailurePolicy: !or [omit, {rules: !some [*disrupted, {action: !or [FailIndex, Ignore], onExitCodes: {operator: In, values: [42]}}]}]}
          - *each-index
  moves: [*indexed, *indexed, *of-jobs, *of-jobs, *of-jobs, *of-jobs, *of-jobs, *of-jobs, *fails, *succeeds, *succeeds, !or [*succeeds,
    [create Pod stray-ROUND, {spec: {nodeName: n, containers: *c, terminationGracePeriodSeconds: 0}, metadata: {annotations: {batch.kubernetes.io/job-completion-index: !or [omit, "0", "3", "5"]},
      labels: {batch.kubernetes.io/controller-uid: uid of Job work}, ownerReferences: [{apiVersion: batch/v1, kind: Job, name: work, uid: uid of Job work, controller: true}]}}],
    [patch Job work, {spec: !or [{completions: 2, parallelism: 2}, {completions: 4, parallelism: 4}]}]]]

schedules:  # a Job's name shows the most recent missed schedule time
  kinds: [CronJob, Job]
  first:
    - &cron
      - create CronJob tick-ROUND
      - spec:
          schedule: !or ["30 3 8 3 *", "30 2 5 4 *", "30 3 4 10 *", "30 1 29 3 *", "0 3 25 10 *", "30 3 29 mar ?", "30 2 25 10 *", "30 1 1 11 *", "0 0 29 2 *", "59 23 31 DEC *", "5/20 * * * *", "0 3-21/6 * 1-12 *", "0 12 1-31 * 5", "0 12 */1 * sat",
                         "7 7 ? * 0", "10,40 * * * SUN-sat", "0 0 1 */6 *", "@yearly", "@monthly", "@weekly", "@daily", "@every 1000h30m", "0 0 * * 7", "60 * * * *", "5-1 * * * *", "*/0 * * * *", "1 1 0 * *", "* * * *"]
          timeZone: !or [omit, Europe/Berlin, Europe/Berlin, America/New_York, Asia/Kolkata, Australia/Sydney]
          startingDeadlineSeconds: !or [omit, omit, omit, 3000000]
          jobTemplate: {spec: {suspend: true, template: &once {spec: {nodeName: n, terminationGracePeriodSeconds: 0, containers: *c, restartPolicy: Never}}}}
  moves:
    - [[delete CronJob all, *with-pods], *cron, [patch CronJob/status tick-ROUND, {status: {lastScheduleTime: "2023-06-01T00:00:00Z"}}]]

crons:
  kinds: [CronJob, Job, Pod]
  first:
    - &minutely
      - create CronJob tick
      - spec:
          {schedule: "* * * * *", concurrencyPolicy: !or [Allow, Forbid, Replace], startingDeadlineSeconds: !or [omit, 25],
           successfulJobsHistoryLimit: !or [0, 1], failedJobsHistoryLimit: !or [0, 1],
           jobTemplate: {metadata: {labels: {a: b}, annotations: {c: d}}, spec: {backoffLimit: 0, template: *once}}}
  moves:
    [*ready, !or [*succeeds, *succeeds, *fails, [delete Job one, *with-pods]], &resume [patch CronJob tick, {spec: {suspend: false}}], *resume, *resume,
     [patch CronJob tick, {spec: {suspend: true}}]]

services:
  kinds: [Service, EndpointSlice, Endpoints, Pod]
  first:
    - *node-a
    - *node-b
    - &service
      - create Service web
      - metadata: {labels: !or [omit, {a: b}]}
        spec:
          {selector: {app: web}, clusterIP: !or [omit, None], publishNotReadyAddresses: !or [false, false, true], trafficDistribution: !or [omit, PreferClose, PreferSameNode],
           ports: &ports !some [{name: a, port: 80, targetPort: http}, {name: b, port: 53, protocol: UDP, appProtocol: dns, targetPort: !or [53, http]}]}
    - &server
      - create Pod p-ROUND
      - metadata: {labels: {app: web}}
        spec: {nodeName: !or [STORY-a, STORY-b], hostname: !or [omit, h], subdomain: !or [omit, web, other], containers: [{name: c, image: "web:1", ports: [{name: !or [http, http, http, other], containerPort: !or [8080, 8080, 9090]}]}]}
  moves:
    [*service, *service, *server, *server, *server, *stopped, *mishap, *mishap, *delete,
     &serves [patch Pod/status one live unready, {status: {<<: *up, podIP: 10.1.ROUND.PLACE, podIPs: [{ip: 10.1.ROUND.PLACE}]}}], *serves, *serves, *serves, *serves,
     [patch Service web, !or [{spec: {ports: *ports}}, {spec: {selector: {app: !or [web, other]}}}, {metadata: {labels: {a: rROUND}}}, {spec: {publishNotReadyAddresses: !or [true, false]}}]],
     !or [[delete Service web, {}], [delete EndpointSlice one, {}], [delete Endpoints one, {}]]]

budgets:
  kinds: [PodDisruptionBudget, Pod, ReplicaSet, ControllerRevision]
  first:
    - !or
      - [!or [create Deployment web, create ReplicaSet web], {spec: &three {replicas: 3, selector: *web, template: *template}}]
      - [create StatefulSet web, {spec: {<<: *three, podManagementPolicy: Parallel}}]
    - &budget
      - create PodDisruptionBudget web
      - spec: &bound !or
          - {selector: *web, maxUnavailable: null, minAvailable: !or [0, 1, 2, 3, 50%], unhealthyPodEvictionPolicy: &unhealthy !or [null, AlwaysAllow, IfHealthyBudget]}
          - {selector: !or [*web, {}], minAvailable: null, maxUnavailable: !or [0, 1, 5, 40%], unhealthyPodEvictionPolicy: *unhealthy}
  moves:
    [*budget, *all-ready, *all-ready, *ready, *stopped, *unready, *mishap, [patch PodDisruptionBudget web, {spec: *bound}],
     &evict [create Pod/eviction one, {apiVersion: policy/v1, kind: Eviction}], *evict, *evict,
     !or [*evict, [create Pod stray-ROUND, {metadata: {labels: {app: web}}, spec: *placed}]]]

owners:
  kinds: [ConfigMap, Secret, PriorityClass, Namespace]
  first:
    - &root [create PriorityClass STORY, {value: 1}]
    - &a [create ConfigMap a, {metadata: {finalizers: &held !or [omit, omit, [example.com/f]]}}]
    - &b
      - create ConfigMap b
      - metadata:
          finalizers: *held
          ownerReferences: !some
            - &of-a {apiVersion: v1, kind: ConfigMap, name: a, uid: uid of ConfigMap a, blockOwnerDeletion: &blocks !or [true, true, omit]}
            - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, name: STORY, uid: uid of PriorityClass STORY, blockOwnerDeletion: *blocks}
    - &s [create Secret s, {metadata: {finalizers: *held, ownerReferences: &above !some [*of-a, &of-b {apiVersion: v1, kind: ConfigMap, name: b, uid: uid of ConfigMap b, blockOwnerDeletion: *blocks}]}}]
    - &t [create Secret t, {metadata: {finalizers: *held, ownerReferences: !some [*of-b, {apiVersion: v1, kind: Secret, name: s, uid: uid of Secret s, blockOwnerDeletion: *blocks}]}}]
  moves:
    [*root, *a, *a, *a, *b, *b, *s, *s, *t, [delete ConfigMap one, *policy], [delete ConfigMap one, {propagationPolicy: Foreground}],
     [!or [delete Secret one, delete PriorityClass one], *policy], [patch Secret one, {metadata: {ownerReferences: !or [null, *above, *above]}}],
     [patch ConfigMap one terminating, &let-go {metadata: {finalizers: null}}], [patch Secret one terminating, *let-go]]

namespaces:
  kinds: [Namespace, Pod, ConfigMap]
  first: [*a, [create Pod p, {metadata: {finalizers: *held}, spec: {<<: *placed, terminationGracePeriodSeconds: !or [0, 2]}}], [delete Namespace STORY, {}]]
  moves: [*a, *stopped, [patch ConfigMap one terminating, *let-go], [patch Pod one terminating, *let-go]]

quotas:
  kinds: [ResourceQuota, Pod, Service, ConfigMap, PersistentVolumeClaim]
  first:
    - &quota
      - create ResourceQuota q
      - spec: !or
          - {hard: {pods: "3", count/pods: "4", requests.ephemeral-storage: 1Gi, services: "2", services.loadbalancers: "1", services.nodeports: "3", configmaps: "1", persistentvolumeclaims: "2", requests.storage: 3Gi, fast.storageclass.storage.k8s.io/requests.storage: 2Gi}}
          - {hard: {cpu: "1", limits.memory: 1Gi, requests.example.com/gpu: "1"}, scopes: !or [omit, [NotBestEffort], [Terminating], [NotTerminating]]}
          - {hard: {pods: "2"}, scopeSelector: {matchExpressions: [!or [{scopeName: BestEffort, operator: Exists}, {scopeName: PriorityClass, operator: !or [Exists, DoesNotExist]}, {scopeName: PriorityClass, operator: !or [In, NotIn], values: [system-node-critical]}]]}}
  moves:
    [*quota, *quota, *quota, *ends, *delete, *stopped, [delete ResourceQuota q, {}], [patch ResourceQuota q, {spec: {hard: {pods: !or [null, "1", "5"]}}}],
     &charged [create Pod p-ROUND, {spec: {<<: *placed, activeDeadlineSeconds: !or [omit, 900], priorityClassName: !or [omit, system-node-critical],
       containers: [{name: c, image: "web:1", resources: !or [{}, {limits: {cpu: 500m, memory: 256Mi, example.com/gpu: !or [omit, "1"], ephemeral-storage: 512Mi}}]}]}}], *charged, *charged,
     [create Service s-ROUND, {spec: {type: !or [ClusterIP, NodePort, LoadBalancer], ports: *ports}}], [create ConfigMap m-ROUND, {}],
     [create PersistentVolumeClaim c-ROUND, {spec: {storageClassName: !or [omit, fast], accessModes: [ReadWriteOnce], resources: {requests: {storage: !or [1Gi, 2Gi]}}}}],
     [!or [delete Service one, delete ConfigMap one, delete PersistentVolumeClaim one], {}]]

volumes:
  kinds: [PersistentVolume, PersistentVolumeClaim, Pod]
  first:
    - *node-a
    - *node-b
    - *open-a
    - *open-b
    - [create StorageClass STORY, {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: !or [Immediate, WaitForFirstConsumer]}]
    - [create CSINode STORY-a, {spec: {drivers: [{name: disks.example.com, nodeID: a, allocatable: {count: !or [1, 2]}}]}}]
    - &volume
      - create PersistentVolume STORY-ROUND
      - metadata: {labels: !or [{}, {}, {topology.kubernetes.io/zone: !or [z, x__z]}, {failure-domain.beta.kubernetes.io/zone: z}]}
        spec:
          {storageClassName: STORY, capacity: {storage: !or [1ROUNDGi, 3ROUNDGi]}, csi: {driver: disks.example.com, volumeHandle: STORY-ROUND},
           claimRef: !or [omit, omit, omit, {apiVersion: v1, kind: PersistentVolumeClaim, namespace: STORY, name: !or [c, d]}],
           accessModes: &modes !or [[ReadWriteOnce], [ReadWriteOnce], [ReadWriteOncePod]],
           nodeAffinity: !or [omit, {required: {nodeSelectorTerms: [{matchExpressions: [{key: host, operator: In, values: [!or [a, b]]}]}]}}]}
    - [create PersistentVolumeClaim c, &claim {spec: {storageClassName: STORY, accessModes: *modes, resources: {requests: {storage: !or [10Gi, 10Gi, 20Gi]}}}}]
  moves:
    - *volume
    - *volume
    - [create PersistentVolumeClaim c, *claim]
    - [create PersistentVolumeClaim d, *claim]
    - [create PersistentVolumeClaim d, *claim]
    - &user
      - !or [create Pod p, create Pod q, create Pod r]
      - spec:
          {containers: *c, terminationGracePeriodSeconds: 0, nodeSelector: {story: STORY}, affinity: {nodeAffinity: *in-order},
           volumes: !or [[&of-c {name: c, persistentVolumeClaim: {claimName: c}}], !some [*of-c, {name: d, persistentVolumeClaim: {claimName: d}}],
                         [{name: i, iscsi: {targetPortal: t, lun: 0, iqn: !or ["iqn.2001-04.com.example:a", "iqn.2001-04.com.example:a", "iqn.2001-04.com.example:b"], readOnly: !or [true, omit]}}]]}
    - *user
    - *user
    - *user
    - *delete
    - !or [*ends, [delete PersistentVolumeClaim one, {}], [delete PersistentVolume one, {}]]

places:  # pending pods, and the events that requeue them
  kinds: [Pod, Node]
  first: [*node-a, *node-b, *open-a]
  moves:
    - &waiting
      - create Pod p-ROUND
      - metadata: {labels: {app: !or [web, web, other]}}
        spec: !or
          - &plain {containers: *c, terminationGracePeriodSeconds: *grace, nodeSelector: {story: STORY, disk: !or [omit, omit, omit, hdd]}, affinity: {nodeAffinity: *in-order}}
          - {<<: *plain, containers: [{name: c, image: "web:1", resources: {requests: {cpu: !or ["1", "2", "3"]}}}]}
          - {<<: *plain, containers: [{name: c, image: "web:1", ports: [{containerPort: 80, hostPort: 80, hostIP: !or [omit, 10.0.0.1]}]}], schedulingGates: !or [omit, [{name: example.com/gate}]]}
          - {<<: *plain, affinity: {nodeAffinity: *in-order, podAffinity: &near {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: !or [host, disk], labelSelector: {matchLabels: {app: !or [web, other]}}, namespaceSelector: !or [omit, {matchLabels: {kubernetes.io/metadata.name: STORY}}]}]}}}
          - {<<: *plain, affinity: {nodeAffinity: *in-order, podAntiAffinity: *near}}
          - {<<: *plain, topologySpreadConstraints: [{maxSkew: 1, topologyKey: host, whenUnsatisfiable: DoNotSchedule, labelSelector: *web, minDomains: !or [omit, 3], nodeTaintsPolicy: !or [omit, Honor]}]}
    - *waiting
    - *waiting
    - *stopped
    - !or [*delete, *delete, *ends, *relabel]
    - !or [*delete, *relabel, [patch Pod all unbound, {spec: {schedulingGates: null}}]]
    - !or [*node-c, *open-b, *open-c, [patch Node one, *taint], [patch Node one, {spec: {unschedulable: !or [true, null]}}],
           [patch Node one, {metadata: {labels: {disk: !or [ssd, hdd]}}}], [patch Node/status one, {status: {allocatable: {cpu: "4"}}}]]

priorities:
  kinds: [Pod]
  first:
    [*node-a, *node-b, *open-a, !or [*open-a, *open-b], [create PriorityClass STORY-1, {value: 1}], [create PriorityClass STORY-2, {value: 2}], [create PriorityClass STORY-3, {value: 3}],
     [create PriorityClass STORY-4, {value: 4, preemptionPolicy: Never}], [create PodDisruptionBudget web, {spec: {selector: *web, minAvailable: !or [1, 5]}}]]
  moves:
    - &rival
      - create Pod p-ROUND
      - metadata: {labels: {app: !or [web, other]}}
        spec:
          {nodeSelector: {story: STORY}, affinity: {nodeAffinity: *in-order}, terminationGracePeriodSeconds: 300, priorityClassName: !or [omit, omit, STORY-1, STORY-2, STORY-3, STORY-4],
           containers: [{name: c, image: "web:1", resources: {requests: {cpu: !or [600m, "1", "2"]}}}]}
    - *rival
    - *rival
    - &starts [patch Pod/status one live unready bound, {status: {<<: *up, startTime: NOW}}]
    - *starts
    - *delete
    - *stopped
    - [delete Pod one terminating, {gracePeriodSeconds: 0}]
