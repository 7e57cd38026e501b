# Written scenarios that once raised false alarms, in the format of wavetank/search/scenarios/seeds/written/.
.parts:
  - &bound {nodeName: n1}
  - &one {requests: {cpu: "1"}}
  - &two {requests: {cpu: "2"}}
  - &app {name: app, image: "web:1"}
  - &labels {app: web}

resize that the status does not list:
  nodes: [n1]
  objects:
    - Pod a: [*bound, {app: {resources: *one}}]
    - Pod b: [*bound, {app: {resources: *one}}]
  edits:
    grow: &resize {patch: Pod b, subresource: resize, type: strategic, body: {spec: {containers: [{name: app, resources: *two}]}}}
    shrink: {<<: *resize, body: {spec: {containers: [{name: app, resources: {requests: {cpu: 100m}}}]}}}
    more: {Pod c: [*bound, {app: {resources: {requests: {cpu: 500m}}}}]}
  script: at kubelet:UpdateStatus:Pod 2; edit grow; crash kubelet-n1; settle; stop
  branches:
    - "2: crash_node n1; release; settle; stop"
    - "2: send kubelet-n1; crash_node n1; release; settle; stop"
    - "0: settle; edit shrink; at kubelet:UpdateStatus:Pod; crash_node n1; edit more; release; settle"

claim with a foreign condition:
  settings: {controllers: [persistentvolume-binder-controller]}
  snapshot: [claim class foreign volumeName=a: [volume class name=a]]

Job that must not run as root:
  nodes: [n1]
  objects:
    - Job a:
        - backoffLimit: 0
          template:
            metadata: {annotations: {wavetank.dev/exit-codes: "1"}}
            spec: {restartPolicy: Never, securityContext: {runAsNonRoot: true, runAsUser: 0}, containers: [*app]}

pod with a finalizer and the name of a mirror pod:
  nodes: [n1]
  static_pods: [Pod a: [*bound]]
  objects: [Pod a-n1: [*bound, {finalizers: [example.com/hold]}]]
  script: settle; wait 2; crash_node n1

template above its pod-level limit:
  nodes: [n1]
  objects:
    - ReplicaSet a:
        - selector: {matchLabels: *labels}
          template:
            metadata: {labels: *labels}
            spec: {resources: {limits: {cpu: 500m}}, containers: [{<<: *app, resources: *one}]}

disk that a pod mounts twice:
  nodes: [n1]
  objects:
    - Pod a: [*bound, {volumes: [{name: write, gcePersistentDisk: {pdName: a}}, &read {name: read, gcePersistentDisk: {pdName: a, readOnly: true}}]}]
    - Pod b: [{volumes: [*read]}]

nominated pod that never preempts:
  nodes: [n1]
  objects:
    - {kind: PriorityClass, metadata: {name: polite}, value: 0, preemptionPolicy: Never}
    - Pod a: [*bound, {app: {resources: *one}}]
    - Pod b: [{priorityClassName: polite, app: {resources: *two}}]
  edits:
    nominate: {patch: Pod b, subresource: status, body: {status: {nominatedNodeName: n1}}}
    more: {Pod c: [{app: {resources: *one}}]}
  script: settle; edit nominate; settle; edit more; settle

restore that undoes a binding:
  nodes: [n1]
  settings: {faults: {restore etcd: 1}}
  objects: [Pod a: []]
  script: at kubelet:UpdateStatus:Pod; restore_etcd 1; send; stop

probe that fails at the deadline:
  nodes: [n1]
  settings: {behaviours: {deaf: {opens_after: 8000, stops_in: null}}}
  objects:
    - Pod a:
        - *bound
        - activeDeadlineSeconds: 10
          app: {image: deaf, livenessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 10, failureThreshold: 1, terminationGracePeriodSeconds: 5}}
  script: settle; wait 2; stop

node above its attach limit:
  nodes: [n1]
  settings: {controllers: [scheduler]}
  objects:
    - {kind: StorageClass, metadata: {name: standard}, provisioner: pd.csi.storage.gke.io}
    - CSINode n1: [{drivers: [{name: pd.csi.storage.gke.io, nodeID: n1, allocatable: {count: 1}}]}]
    - Pod a: [*bound, {volumes: [{name: other, gcePersistentDisk: {pdName: b}}]}]
    - Pod b: [*bound, {volumes: [*read]}]
    - Pod c: [*bound, {app: {resources: *two}}]
  edits:
    preemptor: {Pod d: [{priority: 9, volumes: [*read], app: {resources: *one}}]}
  script: settle; edit preemptor; settle; stop

pod that stops while a slice is relabelled:
  nodes: [n1]
  settings: {flags: {max-endpoints-per-slice: 1}}
  objects:
    - Service web: [{selector: *labels, ports: [{port: 80}]}]
    - Pod a: [*bound, {labels: *labels}]
    - Pod b: [*bound, {labels: *labels}]
  edits:
    relabel: {patch: EndpointSlice *, only: first, body: {metadata: {labels: {kubernetes.io/service-name: null}}}}
    delete: {delete: Pod *}
  script: settle; edit relabel; settle; hold stop_container; edit delete; settle; release; settle; stop

volume of pods that are rejected again and again:
  nodes: [n1]
  objects:
    - {kind: StorageClass, metadata: {name: standard}, provisioner: disk.example.com}
    - PersistentVolumeClaim a: [{storageClassName: standard, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}]
    - ReplicaSet a:
        - selector: {matchLabels: *labels}
          template:
            metadata: {labels: *labels}
            spec: {<<: *bound, nodeSelector: {disk: ssd}, containers: [*app], volumes: [{name: a, persistentVolumeClaim: {claimName: a}}]}
