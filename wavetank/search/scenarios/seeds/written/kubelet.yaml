# Each seed keeps pods in many phases on one node, and each branch disturbs all of them at once.
.parts:
  - &settings
    controllers: [cordon-taint-controller]
    missing_images: [missing]
    behaviours:
      steady: {ends_after: 9000, stops_in: 4, hook_takes: 3}
      stubborn: {ends_after: 9000, stops_in: null}
      slow: {ends_after: 9000, opens_after: 15, stops_in: 4}
      deaf: {ends_after: 9000, opens_after: 8000, stops_in: 4}
      hangs: {ends_after: 9000, hangs_after: 5, stops_in: null}
      hangs-later: {ends_after: 9000, hangs_after: 15, stops_in: 25}
      lags: {ends_after: 9000, answers_in: 2, ports: [80]}
      done: {ends_after: 5}
      done-later: {ends_after: 15, stops_in: 4}
      fails: {ends_after: 5, exit_code: 2}
      fails-later: {ends_after: 15, exit_code: 2}
      fails-rarely: {ends_after: 620, exit_code: 2}
      fat: {ends_after: 9000, memory: 1100000000, stops_in: 25}
      writer: {ends_after: 9000, disk: 500000000}
  - &pod {nodeName: n1, finalizers: [example.com/hold], terminationGracePeriodSeconds: 18, app: {image: steady}}
  - &plain {nodeName: n1}
  - &never {restartPolicy: Never}
  - &on-failure {restartPolicy: OnFailure}
  - &critical {priorityClassName: system-node-critical}
  - &probe {tcpSocket: {port: 80}, periodSeconds: 5, failureThreshold: 1}
  - &patient {<<: *probe, failureThreshold: 9}
  - &pre-stop {preStop: {sleep: {seconds: 5}}}
  - &init {name: setup, image: done}
  - &sidecar {name: proxy, image: steady, restartPolicy: Always}
  - &half {requests: {cpu: 500m}}
  - &one {requests: {cpu: "1"}}
  - &edits
    delete: {delete: Pod *}
    shorter: {delete: Pod *, grace: 3}
    force: {delete: Pod *, grace: 0}
    deadline: {patch: Pod *, with: {spec: {activeDeadlineSeconds: 5}}}
    image: {patch: Pod *, type: strategic, with: {spec: {containers: [{name: app, image: stubborn}]}}}
    condition: {patch: Pod *, type: strategic, subresource: status, with: {status: {conditions: [{type: example.com/gate, status: "True"}, {type: DisruptionTarget, status: "True", reason: EvictionByEvictionAPI}]}}}
  - &phases
    nodes: [n1]
    settings: *settings
    edits: *edits
    script: hold cordon*; settle; wait 1; stop
    branches:
      - crash kubelet-n1; settle; wait 2; stop
      - crash_node n1; release node:n1; settle; wait 2; stop
      - edit delete; settle; crash kubelet-n1; wait 2; stop
      - edit deadline; settle; wait 2; stop
      - crash_node n1; edit delete; release node:n1; settle; stop
      - edit image; edit condition; wait 2; crash_node n1; release node:n1; settle; stop
      - "2: edit delete; settle; wait 1; edit shorter; settle; stop"
      - "2: crash kubelet-n1; pass_time 60; settle; wait 1; edit delete; wait 1; stop"
      - "2: hold kubelet-n1/*; wait 2; crash_node n1; release; settle; stop"

init containers and sidecars:
  <<: *phases
  objects:
    - Pod initializing: [*pod, *never, {initContainers: [*init, *sidecar, {name: more, image: fails-later}]}]
    - Pod init-oom: [*pod, *on-failure, {initContainers: [{<<: *init, image: fat, resources: {limits: {memory: 1Mi}}}]}]
    - Pod initialized: [*pod, {initContainers: [*sidecar, *init, {<<: *sidecar, name: log, lifecycle: *pre-stop}]}]
    - Pod app-crashes: [*pod, {app: {image: fails-later}, initContainers: [{<<: *sidecar, startupProbe: *probe}]}]
    - Pod sidecar-fails-startup: [*pod, *never, {initContainers: [{<<: *sidecar, image: deaf, startupProbe: *probe}]}]
    - Pod sidecar-exits: [*pod, *never, {app: {image: done-later}, initContainers: [{<<: *sidecar, image: done}]}]
    - Pod sidecar-remains: [*pod, *on-failure, {app: {image: done}, initContainers: [{<<: *sidecar, image: stubborn, readinessProbe: *probe}]}]

failures during initialization:
  <<: *phases
  objects:
    - Pod failed: [*pod, *never, {initContainers: [{<<: *sidecar, image: stubborn}, {<<: *init, image: fails}, {<<: *init, name: more}]}]
    - Pod retried: [*pod, {initContainers: [*init, {name: more, image: fails}]}]
    - Pod sidecar-crashes: [*pod, *on-failure, {initContainers: [{<<: *sidecar, image: fails}, {<<: *init, image: done-later}]}]
    - Pod sidecar-slow: [*pod, *never, {app: {image: fails}, initContainers: [{<<: *sidecar, image: slow, startupProbe: *patient, lifecycle: {postStart: {sleep: {seconds: 3}}}}]}]
    - Pod one-run: [*pod, *on-failure, {app: {image: done}, initContainers: [*init]}]

containers and probes:
  <<: *phases
  objects:
    - Pod starting: [*pod, {app: {image: slow, startupProbe: *patient, livenessProbe: *probe, readinessProbe: {<<: *probe, successThreshold: 2}}}]
    - Pod in-hook: [*pod, {app: {lifecycle: {postStart: {sleep: {seconds: 15}}}}, containers: [{name: after, image: steady}]}]
    - Pod ready: [*pod, {app: {image: hangs-later, readinessProbe: *probe, lifecycle: *pre-stop}}]
    - Pod killed: [*pod, *on-failure, {app: {image: hangs, livenessProbe: {<<: *probe, terminationGracePeriodSeconds: 7}, lifecycle: *pre-stop}}]
    - Pod half-done: [*pod, *on-failure, {app: {image: done}, containers: [{name: other, image: fails}]}]
    - Pod half-failed: [*pod, *never, {app: {image: fails}, containers: [{name: other, image: done-later}]}]
    - Pod succeeded: [*pod, *never, {app: {image: done}}]
    - Pod no-image: [*pod, {app: {image: missing}}]

probe settings:
  <<: *phases
  objects:
    - Pod timeout: [*pod, *on-failure, {app: {image: lags, livenessProbe: {exec: {command: [x]}, failureThreshold: 2}, readinessProbe: {grpc: {port: 80}, timeoutSeconds: 3, initialDelaySeconds: 3, periodSeconds: 4}}}]
    - Pod named: [*pod, {app: {image: lags, ports: [{name: web, containerPort: 80}], readinessProbe: {tcpSocket: {port: web}}, livenessProbe: {httpGet: {port: none}, failureThreshold: 1}}}]
    - Pod closed: [*pod, {app: {image: lags, readinessProbe: {tcpSocket: {port: 81}}}, containers: [{name: unknown, image: lags, startupProbe: {tcpSocket: {port: none}}}, {name: exec, image: lags, readinessProbe: {exec: {command: [x]}, timeoutSeconds: 3}}, {name: http, image: lags, readinessProbe: {httpGet: {port: 81}, timeoutSeconds: 3}}]}]
    - Pod never: [*pod, *never, {app: {image: hangs, livenessProbe: {<<: *probe, terminationGracePeriodSeconds: 2}}}]
    - Pod sidecar: [*pod, *never, {initContainers: [{<<: *sidecar, image: hangs, readinessProbe: *probe, livenessProbe: {<<: *probe, terminationGracePeriodSeconds: 2}}]}]
    - Pod startup: [*pod, {app: {image: deaf, startupProbe: {<<: *probe, initialDelaySeconds: 8, terminationGracePeriodSeconds: 2}}}]
  script: hold cordon*; settle; wait 3; stop
  branches: ["2: edit delete; settle; edit shorter; settle; wait 1; stop"]

unscripted containers:
  <<: *phases
  objects:
    - Pod a: [*plain, {app: {readinessProbe: *probe, startupProbe: *probe, lifecycle: *pre-stop}, readinessGates: [{conditionType: example.com/gate}]}]
    - Pod b: [*pod, {app: {image: "web:1"}, initContainers: [{<<: *sidecar, image: "web:1", readinessProbe: *probe, startupProbe: *probe}]}]
  script: hold cordon*; settle; edit condition; wait 1; hold become_ready; stop
  branches:
    - crash kubelet-n1; settle; lose_readiness default/a; lose_readiness default/b; settle; crash kubelet-n1; settle; stop
    - container_crashes default/a; container_crashes default/b; cut_node n1; reconcile kubelet-n1; reconcile kubelet-n1; crash kubelet-n1; release node:n1; settle; stop
    - crash kubelet-n1; container_crashes default/a; lose_readiness default/b; settle; stop
    - container_crashes default/a; settle; release become_ready; crash kubelet-n1; become_ready default/a; settle; stop
    - hold kubelet-n1/*; container_crashes default/a; settle; crash kubelet-n1; release kubelet-n1/*; settle; stop
    - "1: settle; hold kubelet-n1/*; edit condition; lose_readiness default/a; settle; release; settle; stop"
    - edit image; container_crashes default/a; settle; stop
    - edit delete; at kubelet:UpdateStatus:Pod; refuse_write; settle; wait 2; stop
    - edit delete; at kubelet:Delete:Pod; refuse_write; settle; wait 2; stop
    - crash kubelet-n1; edit force; apply default/a; wait 1; stop
    - crash kubelet-n1; edit force; wait 2; stop
    - break_watch kubelet-n1/Pod; edit force; apply default/a; settle; wait 1; stop

back-off:
  <<: *phases
  objects: [Pod a: [*plain, {app: {image: done}}]]
  script: hold cordon*; settle; wait 2; jump 60; jump 60; jump 310; wait 1; jump 310; wait 1; jump 310; wait 1; stop
  branches: ["3: edit image; settle; crash_node n1; release node:n1; wait 1; stop", "3: edit delete; wait 1; stop"]

back-off reset:
  <<: *phases
  objects: [Pod a: [*plain, {app: {image: fails-rarely}, initContainers: [{<<: *sidecar, image: fails-rarely}]}]]
  script: hold cordon*; settle; container_crashes default/a; settle; jump 310; jump 310; container_crashes default/a; settle; stop
  branches: []

grace periods:
  <<: *phases
  objects:
    - Pod long-hook: [*pod, {app: {lifecycle: {preStop: {exec: {command: [sh, -c, sleep 40]}}}}, initContainers: [*sidecar]}]
    - Pod none: [*pod, {terminationGracePeriodSeconds: 0, app: {lifecycle: *pre-stop}}]
    - Pod ordered: [*pod, {terminationGracePeriodSeconds: 40, containers: [{name: late, image: hangs-later, livenessProbe: *probe}], initContainers: [*sidecar, {<<: *sidecar, name: log, lifecycle: {preStop: {httpGet: {port: 80}}}}]}]
    - Pod overdue: [*pod, *never, {activeDeadlineSeconds: 10, app: {image: done-later}, readinessGates: [{conditionType: example.com/gate}]}]
    - Pod unscripted: [*plain, {app: {lifecycle: *pre-stop}}]
  script: hold cordon*; hold stop_container; settle; edit delete; settle; wait 4; stop
  branches:
    - "1: edit delete; settle; stop"
    - "3: wait 1; edit condition; edit delete; settle; wait 1; stop"
    - "3: edit deadline; pass_time 10; fail_once refuse_write; jump 60; stop"
    - "5: hold kubelet-n1/*; wait 1; jump 60; crash kubelet-n1; release; settle; stop"
    - "5: edit shorter; settle; timer 2; stop"
    - "5: crash_node n1; release node:n1; fail_once refuse_write; wait 1; stop"

stale list after a restart:
  <<: *phases
  settings: {<<: *settings, api_servers: 2}
  objects: [Pod a: [*pod, {app: {image: stubborn}}], Pod b: [*pod, {activeDeadlineSeconds: 900, app: {image: stubborn}}]]
  script: hold cordon*; settle; wait 1; hold api-2; stop
  branches:
    - edit delete; settle; reconnect kubelet-n1 api-2; crash kubelet-n1; settle; wait 2; stop
    - edit deadline; settle; reconnect kubelet-n1 api-2; crash kubelet-n1; settle; wait 2; stop

admission:
  nodes: [Node n1: [{labels: {disk: ssd}, taints: [{key: a, effect: NoSchedule}], status: {allocatable: {example.com/gpu: "1"}}}]]
  settings: *settings
  objects:
    - Pod b-finished: [*plain, *never, {app: {image: done, resources: *one}}]
    - Pod c-selects: [*pod, {nodeSelector: {disk: ssd}, app: {resources: {<<: *half, limits: {example.com/gpu: "1"}}}, initContainers: [{<<: *sidecar, resources: *half}]}]
    - Pod d-init: [*pod, {initContainers: [{<<: *init, resources: *half}]}]
    - Pod e-level: [*plain, *critical, {resources: *half}]
    - Pod f-gpu: [*plain, {app: {resources: {limits: {example.com/gpu: "1"}}}}]
  edits:
    <<: *edits
    newcomer: {Pod a: [*plain, {app: {resources: *one}}]}
    too large: {Pod a: [*plain, {app: {resources: {requests: {cpu: "2"}}}}]}
    relabel: {patch: Node n1, with: {metadata: {labels: {disk: hdd}}}}
    restore: {patch: Node n1, with: {metadata: {labels: {disk: ssd}}}}
    unready: {patch: Node n1, subresource: status, with: {status: {conditions: [{type: Ready, status: Unknown}, {type: NetworkUnavailable, status: "False"}]}}}
    no node: [{delete: Node n1}, {delete: Lease kube-node-lease/n1}]
    selecting: {Pod a: [*plain, {nodeSelector: {disk: hdd}}]}
  script: hold cordon*; edit condition; settle; wait 1; stop
  branches:
    - edit newcomer; settle; crash kubelet-n1; settle; stop
    - crash_node n1; edit too large; release node:n1; settle; stop
    - edit delete; settle; edit too large; settle; wait 1; stop
    - edit relabel; crash kubelet-n1; settle; wait 1; stop
    - hold kubelet-n1/Node*; edit relabel; edit selecting; settle; stop
    - edit relabel; crash kubelet-n1; at kubelet:Get:Node; edit restore; settle; wait 1; stop
    - edit relabel; crash kubelet-n1; at kubelet:UpdateStatus:Pod; edit delete; settle; stop
    - edit selecting; fail_once refuse_write; wait 1; stop
    - edit too large; at kubelet:UpdateStatus:Pod; edit delete; settle; stop
    - edit unready; settle; wait 1
    - edit no node; crash kubelet-n1; settle; wait 1
    - edit selecting; at kubelet:UpdateStatus:Pod; refuse_write; edit relabel; settle; wait 1; stop

resizes:
  nodes: [Node n1: [{status: {allocatable: {cpu: "3"}}}]]
  settings: {<<: *settings, controllers: [scheduler]}
  objects:
    - Pod a: [*pod, {app: {resources: *half}, initContainers: [{<<: *sidecar, resources: *half}]}]
    - Pod b: [*plain, {app: {image: fails, resources: {<<: *one, limits: {memory: 1Gi}}}}]
    - Pod c: [*plain, {resources: *half, app: {image: missing}}]
  edits:
    sidecar: &resize {patch: Pod a, subresource: resize, type: strategic, with: {spec: {initContainers: [{name: proxy, resources: *one}]}}}
    deferred: {<<: *resize, with: {spec: {containers: [{name: app, resources: {requests: {cpu: "2"}}}]}}}
    infeasible: {<<: *resize, with: {spec: {containers: [{name: app, resources: {requests: {cpu: "1", memory: 9Gi}}}]}}}
    withdrawn: {<<: *resize, with: {spec: {containers: [{name: app, resources: *half}]}}}
    limit: {<<: *resize, patch: Pod b, with: {spec: {containers: [{name: app, resources: {limits: {memory: 2Gi}}}]}}}
    smaller: {<<: *resize, patch: Pod b, with: {spec: {containers: [{name: app, resources: {requests: {cpu: 100m}}}]}}}
    level: {<<: *resize, patch: Pod c, with: {spec: {resources: *one}}}
    pending: {Pod d: [{app: {resources: *half}}]}
    large: {Pod d: [{app: {resources: *one}}]}
    bound: {Pod d: [*plain, {app: {resources: *half}}]}
  script: hold scheduler; settle; edit deferred; settle; stop
  branches:
    - "2: edit sidecar; edit limit; edit level; settle; stop"
    - "2: crash kubelet-n1; edit level; edit deferred; settle; stop"
    - "2: edit smaller; edit large; release; settle; stop"
    - edit pending; release; settle; edit infeasible; settle; stop
    - "2: edit deferred; at kubelet:UpdateStatus:Pod; edit withdrawn; refuse_write kubelet-n1; settle; stop"
    - "2: edit sidecar; at kubelet:UpdateStatus:Pod; crash; edit infeasible; settle; stop"
    - edit bound; settle; edit withdrawn; settle; stop
    - crash kubelet-n1; settle; delete_pod default/b True; settle; wait 1; stop
    - crash_node n1; release node:n1; settle; delete_pod default/a False; settle; wait 2; stop
    - crash_node n1; edit withdrawn; release node:n1; settle; stop

node pressure:
  nodes: [Node n1: [{status: {allocatable: {memory: 2Gi, ephemeral-storage: 1Gi}}}]]
  settings: *settings
  objects:
    - {kind: PriorityClass, metadata: {name: high}, value: 9}
    - Pod a: [*pod, {initContainers: [{<<: *sidecar, image: fat, resources: {requests: {memory: 1100Mi}}}]}]
    - Pod b: [*pod, {priorityClassName: high, app: {image: fat}}]
    - Pod c: [*pod, *on-failure, {app: {image: fat, resources: {requests: {memory: 1Mi}}}}]
    - Pod d: [*pod, *never, {initContainers: [{<<: *init, image: fat}]}]
    - Pod e: [*plain, *critical, {app: {image: fat}}]
  edits:
    <<: *edits
    newcomers:
      - Pod f: [*plain]
      - Pod g: [*plain, {app: {image: writer}, tolerations: [{operator: Exists}]}]
      - Pod h: [*plain, {app: {image: writer}, resources: *half}]
    latecomers: [Pod i: [*plain, *critical], Pod j: [*plain, {app: {resources: *half}}]]
  script: hold cordon*; settle; wait 1; edit newcomers; wait 5; edit latecomers; wait 1; jump 310; stop
  branches:
    - "3: crash kubelet-n1; edit force; wait 1; stop"
    - "3: edit condition; crash kubelet-n1; settle; wait 1; stop"
    - "3: edit delete; settle; wait 1; stop"
    - "3: at kubelet:UpdateStatus:Pod; refuse_write; wait 1; stop"

static pods:
  nodes: [n1]
  settings: *settings
  static_pods:
    - Pod a: [*plain, {app: {image: fails-later, resources: *one, readinessProbe: *probe}, initContainers: [*init]}]
    - Pod b: [*plain, *never, {app: {image: done}, initContainers: [*sidecar]}]
    - Pod d: [*plain, {app: {image: fails}, containers: [{name: other, image: hangs, livenessProbe: *probe}]}]
  objects: [Pod c: [*plain, {app: {resources: *one}}]]
  edits: *edits
  script: hold cordon*; settle; wait 2; stop
  branches:
    - "1: fail_once refuse_write; wait 1"
    - "2: edit force; wait 2; stop"
    - edit delete; wait 1
    - edit deadline; wait 1; stop
    - crash kubelet-n1; wait 1; stop
    - crash_node n1; release node:n1; wait 1; stop

configuration:
  nodes: [n1]
  settings: *settings
  objects:
    - &config {kind: ConfigMap, metadata: {name: c}, data: {k: ""}, binaryData: {bin: AA==}}
    - Pod files: [*plain, &mounts {app: {image: fails, volumeMounts: [{name: v, mountPath: /v}]}}, {volumes: [{name: unused, secret: {secretName: none}}, {name: v, projected: {sources: [{configMap: {name: kube-root-ca.crt}}, {secret: {name: s, optional: true}}, {configMap: {name: c, items: [{key: bin, path: b}]}}]}}]}]
    - Pod init: [*plain, {initContainers: [{<<: *sidecar, volumeMounts: [{name: v, mountPath: /v}]}], volumes: [{name: v, secret: {secretName: s}}]}]
    - Pod env:
        - *plain
        - securityContext: {runAsNonRoot: true}
          app: {image: fails, env: [{name: A, valueFrom: {configMapKeyRef: {name: c, key: k}}}, {name: B, valueFrom: {configMapKeyRef: {name: c, key: none, optional: true}}}]}
          containers:
            - {name: binary, image: steady, env: [{name: A, valueFrom: {configMapKeyRef: {name: c, key: bin}}}]}
            - {name: root, image: steady, securityContext: {runAsUser: 0}}
            - {name: secret, image: "hub:5000/a__b:V1", envFrom: [{secretRef: {name: s}}], securityContext: {runAsUser: 0, runAsNonRoot: false}}
  edits:
    <<: *edits
    update: [{<<: *config, data: {k: new}}, {kind: Secret, metadata: {name: s}, immutable: true}]
    remove: {delete: ConfigMap c}
  script: hold cordon*; settle; stop
  branches:
    - edit update; wait 1; stop
    - "1: edit update; fail_once refuse_write; wait 1; stop"
    - "1: at kubelet:Get:ConfigMap; delay; edit force; settle; wait 1; release; settle; stop"
    - pass_time 10; at kubelet:Get:Secret; delay; edit force; settle; wait 1; release; settle; stop
    - edit update; wait 1; pass_time 10; at kubelet:Get:ConfigMap; container_crashes default/env; settle; stop
    - edit delete; settle; wait 1; stop
    - edit remove; crash kubelet-n1; wait 1; stop

claims:
  nodes: [n1]
  settings:
    <<: *settings
    controllers: [persistentvolume-binder-controller, attachdetach-controller, persistentvolumeclaim-protection-controller]
  objects:
    - PersistentVolume v: [{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: disk.io, volumeHandle: v}}]
    - PersistentVolumeClaim c: [{finalizers: [kubernetes.io/pvc-protection], accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}]
    - Pod a: [*plain, &claim {volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]}]
    - Pod b: [*plain, *claim, {app: {image: stubborn}, volumes: [{name: w, persistentVolumeClaim: {claimName: c, readOnly: true}}]}]
  edits: {<<: *edits, claim: {delete: PersistentVolumeClaim c}}
  script: settle; wait 1; hold persistent*; stop
  branches:
    - crash_node n1; release node:n1; fail_once refuse_write; wait 1; stop
    - delete_pod default/a True; crash kubelet-n1; wait 1; stop
    - edit claim; crash_node n1; release node:n1; settle; wait 1; stop
    - edit delete; settle; crash kubelet-n1; wait 1; jump 60
