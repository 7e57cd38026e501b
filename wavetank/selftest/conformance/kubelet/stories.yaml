# Scenarios that run against both a real kubelet and the model. Expected results are in the
# recordings, not in this file.
#
# `seconds` is a scenario's duration. Each integer key lists the moves made at that second:
#   one: {...}                 create pod `one` with this spec; containers are keyed by name,
#                              `main:` is shorthand for a single container, and `does` is its
#                              Behaviour (sizes in MiB; `hangs_after` closes its ports)
#   delete Pod one: {...}      send a request (also create, patch, update) with this body; without
#                              a name it targets the node
#   crash, restart             crash or restart the kubelet
#   crash_node                 cut the node's power
# `pods`: use a dedicated node with this pod capacity, 1 core, 1000Mi of memory and 100Mi of disk.
# `driven`: also replay the scenario on a model that is not given the containers' Behaviours.
# `slack`, `drift`: timing tolerances (timelines.py), raised where a real kubelet's timers jitter.
# `differs`: a known difference. The scenario is reported as differing, with `why` as the reason.
# Mutation tests ignore the fields whose names contain any entry of `in`.

parts:
  - &flicker {in: [Ready since], why: "a real kubelet does not tell the moment between a kill and the restart"}
  - &refused {in: [Ready, Initialized, PodScheduled, main., address], why: "conditions and containers of a refused pod are wiped, and told when it is deleted"}
  - &anew {in: [Ready since, startTime], why: "a kubelet of 1.34 that starts again dates this anew"}
  - &tcp {tcpSocket: {port: 8080}, periodSeconds: 1}
  - &http {httpGet: {port: 8080}, periodSeconds: 1}
  - &exec {exec: {command: [probe]}, periodSeconds: 1}
  - &well {does: {ends_after: 8}}
  - &badly {does: {ends_after: 8, exit_code: 1}}
  - &later {does: {ends_after: 18, exit_code: 1}}
  - &apart {does: {ports: [9000]}}
  - &deaf {does: {stops_in: null}}
  - &slow {does: {stops_in: 8}}
  - &side {restartPolicy: Always}
  - &never {restartPolicy: Never}
  - &retried {restartPolicy: OnFailure}
  - &held {metadata: {finalizers: [example.com/held]}}
  - &critical {priorityClassName: system-cluster-critical}
  - &pre10 {lifecycle: {preStop: {sleep: {seconds: 10}}}}
  - &post10 {lifecycle: {postStart: {sleep: {seconds: 10}}}}
  - &mounts {volumeMounts: [{name: v, mountPath: /data}]}
  - &file {volumeMounts: [{name: v, mountPath: /data, subPath: k}]}
  - &map {volumes: [{name: v, configMap: {name: a}}]}
  - &env {envFrom: [{configMapRef: {name: a}}]}
  - &v1 {data: {k: v-1}}
  - &v2 {data: {k: v-2}}
  - &s1 {stringData: {k: v-s1}}
  - &s2 {stringData: {k: v-s2}}
  - &touch {metadata: {annotations: {touched: "1"}}}
  - &half {resources: {requests: {cpu: 500m}}}
  - &most {resources: {requests: {cpu: 600m}}}
  - &label {metadata: {labels: {disk: ssd}}}
  - &unlabel {metadata: {labels: {disk: null}}}
  - &picky {nodeSelector: {disk: ssd}}
  - &gated {readinessGates: [{conditionType: example.com/a}]}
  - &open {status: {conditions: [{type: example.com/a, status: "True"}]}}
  - &shut {status: {conditions: [{type: example.com/a, status: "False"}]}}
  - &claims {volumes: [{name: v, persistentVolumeClaim: {claimName: c}}], main: *mounts}
  - &bound {status: {phase: Bound, capacity: {storage: 1Gi}}}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &volume {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, flexVolume: {driver: played/disk}}

# Restart policies and back-off
runs-plain: {seconds: 15, driven: true, 0: {one: {}, two: {containers: {a: {}, b: {}}}}}
runs-never-well: {seconds: 22, driven: true, 0: {one: {<<: *never, main: *well}}}
runs-never-badly: {seconds: 22, driven: true, 0: {one: {<<: *never, main: *badly}}}
runs-never-code: {seconds: 22, 0: {one: {<<: *never, main: {does: {ends_after: 8, exit_code: 42}}}}}
runs-retried-well: {seconds: 22, driven: true, 0: {one: {<<: *retried, main: *well}}}
runs-retried-badly: {drift: 4, seconds: 55, driven: true, 0: {one: {<<: *retried, main: *badly}}}
runs-always-well: {drift: 4, seconds: 55, 0: {one: {main: *well}}}
runs-always-badly: {drift: 4, seconds: 130, driven: true, 0: {one: {main: *badly}}}
runs-never-one-of-two: {seconds: 32, driven: true, 0: {one: {<<: *never, containers: {a: *badly, b: {does: {ends_after: 18}}}}}}
runs-never-both-well: {seconds: 32, driven: true, 0: {one: {<<: *never, containers: {a: *well, b: {does: {ends_after: 18}}}}}}
runs-retried-one-of-two: {drift: 4, seconds: 55, 0: {one: {<<: *retried, containers: {a: *well, b: *badly}}}}
runs-two-back-offs: {drift: 4, seconds: 100, 0: {one: {containers: {a: *badly, b: {does: {ends_after: 19, exit_code: 2}}}}}}
runs-out-of-memory: {seconds: 25, 0: {one: {<<: *never, main: &leaks {does: {memory: 1, leaks: 1}, resources: {limits: {memory: 10Mi}}}}}}
runs-out-of-memory-again: {seconds: 30, 0: {one: {main: {<<: *leaks, resources: {limits: {memory: 18Mi}}}}}}
runs-longest-back-off: {drift: 4, seconds: 1060, 0: {one: {main: *badly}}}
runs-forgiven: {drift: 4, seconds: 1270, 0: {one: {main: {does: {ends_after: 615, exit_code: 1}}}, two: {main: {does: {ends_after: 585, exit_code: 1}}}}}

# Init containers and sidecars
init-in-turn: {seconds: 32, driven: true, 0: {one: {initContainers: {a: *well, b: *well}}}}
init-fails-never: {seconds: 22, driven: true, 0: {one: {<<: *never, initContainers: {a: *badly, b: *well}}}}
init-second-fails-never: {seconds: 32, driven: true, 0: {one: {<<: *never, initContainers: {a: *well, b: *badly}}}}
init-fails-always: {drift: 4, seconds: 55, driven: true, 0: {one: {initContainers: {a: *badly}}}}
init-fails-retried: {seconds: 28, 0: {one: {<<: *retried, initContainers: {a: *later}}}}
init-then-ends: {seconds: 32, driven: true, 0: {one: {<<: *never, initContainers: {a: *well}, main: *well}}}
init-not-again: {seconds: 40, driven: true, 0: {one: {initContainers: {a: *well}, main: *later}}}
sidecar-plain: {seconds: 15, driven: true, 0: {one: {initContainers: {s: *side}}}}
sidecar-between: {seconds: 34, 0: {one: {initContainers: {a: *well, s: *side, b: *well}}}}
sidecar-startup: {seconds: 28, driven: true, 0: {one: {initContainers: {s: {<<: *side, does: {opens_after: 12}, startupProbe: {<<: *tcp, failureThreshold: 30}}}}}}
sidecar-post-start: {seconds: 25, 0: {one: {initContainers: {s: {<<: [*side, *post10]}}}}}
sidecar-readiness: {seconds: 25, driven: true, 0: {one: {initContainers: {s: {<<: *side, does: {opens_after: 12}, readinessProbe: *tcp}}, main: *apart}}}
sidecar-liveness: {seconds: 30, 0: {one: {initContainers: {s: {<<: *side, does: {hangs_after: 14}, readinessProbe: *tcp, livenessProbe: {<<: *tcp, failureThreshold: 5}}}, main: *apart}}}
sidecar-ends: {drift: 4, seconds: 55, 0: {one: {<<: *never, initContainers: {s: {<<: [*side, *well]}}}}}
sidecar-fails: {seconds: 30, driven: true, 0: {one: {<<: *never, initContainers: {s: {<<: [*side, *later]}}}}}
sidecar-ends-with-the-pod: {seconds: 26, 0: {one: {<<: *never, initContainers: {s: {<<: *side, does: {ends_after: 2}}}, main: *well}}}
sidecar-outlives: {seconds: 25, 0: {one: {<<: *never, initContainers: {s: *side}, main: *well}}}
sidecar-outlives-slowly: {seconds: 36, 0: {one: {<<: *never, initContainers: {s: {<<: *side, does: {stops_in: 12}}}, main: *well}}}
sidecar-outlives-deaf: {seconds: 36, driven: true, 0: {one: {<<: *never, terminationGracePeriodSeconds: 12, initContainers: {s: {<<: [*side, *deaf]}}, main: *well}}}
sidecar-holds-back-once: {seconds: 45, 0: {one: {initContainers: {s: {<<: *side, does: {ends_after: 26}, startupProbe: {<<: *tcp, initialDelaySeconds: 16}}}, main: {does: {ends_after: 14}}}}}
sidecar-slow-and-failed-init: {differs: {in: [": Ready", ContainersReady], why: "the reason PodFailed is told before the sidecars have stopped"}, seconds: 36, 0: {one: {<<: *never, initContainers: {s: {<<: *side, does: {stops_in: 14}}, a: *badly}}}}
sidecar-and-failed-init: {seconds: 25, 0: {one: {<<: *never, initContainers: {s: *side, a: *badly}}}}

# Probes
ready-tcp: {seconds: 32, 0: {one: {main: {does: {opens_after: 10, hangs_after: 20}, readinessProbe: *tcp}}}}
ready-http: {seconds: 22, driven: true, 0: {one: {main: {does: {opens_after: 10}, readinessProbe: *http}}}}
ready-exec: {seconds: 22, 0: {one: {main: {does: {opens_after: 10, ports: [9000]}, readinessProbe: *exec}}}}
ready-delay: {seconds: 25, driven: true, 0: {one: {main: {readinessProbe: {<<: *tcp, initialDelaySeconds: 12}}}}}
ready-delay-of-one: {seconds: 25, driven: true, 0: {one: {containers: {a: {}, b: {readinessProbe: {<<: *tcp, initialDelaySeconds: 12}}}}}}
ready-delay-after-init: {seconds: 34, driven: true, 0: {one: {initContainers: {a: *well}, main: {readinessProbe: {<<: *tcp, initialDelaySeconds: 12}}}}}
ready-period: {seconds: 32, 0: {one: {main: {does: {opens_after: 6}, readinessProbe: {<<: *tcp, periodSeconds: 20}}}}}
ready-delay-and-period: {seconds: 32, 0: {one: {main: {readinessProbe: {<<: *tcp, initialDelaySeconds: 6, periodSeconds: 20}}}}}
ready-successes: {seconds: 45, 0: {one: {main: {does: {opens_after: 6}, readinessProbe: {<<: *tcp, periodSeconds: 10, successThreshold: 3}}}}}
ready-just-enough: {seconds: 50, 0: {one: {main: {does: {opens_after: 6, hangs_after: 26}, readinessProbe: {<<: *tcp, periodSeconds: 10, successThreshold: 2, failureThreshold: 2}}}}}
ready-not-enough: {seconds: 45, 0: {one: {main: {does: {opens_after: 6, hangs_after: 26}, readinessProbe: {<<: *tcp, periodSeconds: 10, successThreshold: 3}}}}}
ready-failures: {seconds: 50, 0: {one: {main: {does: {hangs_after: 15}, readinessProbe: {<<: *tcp, periodSeconds: 10}}}}}
ready-slow-answers:
  seconds: 18
  0:
    http: {main: {does: {answers_in: 2}, readinessProbe: *http}}
    tcp: {main: {does: {answers_in: 2}, readinessProbe: *tcp}}
    exec: {main: {does: {answers_in: 1}, readinessProbe: *exec}}
    patient: {main: {does: {answers_in: 1}, readinessProbe: {<<: *http, timeoutSeconds: 3}}}
ready-ports:
  seconds: 15
  0:
    right: {main: {does: {ports: [9000, 8080]}, readinessProbe: *tcp}}
    tcp: {main: {does: {ports: [9000]}, readinessProbe: *tcp}}
    http: {main: {does: {ports: [9000]}, readinessProbe: *http}}
    grpc: {main: {does: {ports: [9000]}, readinessProbe: {grpc: {port: 8080}}}}
ready-named-ports:
  seconds: 15
  0:
    right: {main: {<<: &named {does: {ports: [8080]}, ports: [{name: other, containerPort: 9000}, {name: web, containerPort: 8080}]}, readinessProbe: {<<: *tcp, tcpSocket: {port: web}}}}
    wrong: {main: {<<: *named, readinessProbe: {<<: *http, httpGet: {port: other}}}}
    none: {main: {readinessProbe: {<<: *http, httpGet: {port: web}}}}
ready-at-the-limits:
  seconds: 22
  0:
    brief: {main: {does: {opens_after: 5, hangs_after: 7}, readinessProbe: {<<: *tcp, successThreshold: 3, failureThreshold: 2}}}
    never: {<<: *never, main: {does: {opens_after: 2, hangs_after: 2}, livenessProbe: {<<: *tcp, failureThreshold: 8}}}
    no-port: {main: {startupProbe: {<<: *http, httpGet: {port: web}}}}
ready-anew: {seconds: 40, driven: true, 0: {one: {main: {does: {ends_after: 22, exit_code: 1}, readinessProbe: {<<: *tcp, initialDelaySeconds: 10}}}}}
live-hangs: {differs: *flicker, seconds: 28, 0: {one: {main: {does: {hangs_after: 15}, livenessProbe: *http}}}}
live-never: {seconds: 25, 0: {one: {<<: *never, main: {does: {hangs_after: 8}, livenessProbe: *exec}}}}
live-retried: {differs: *flicker, seconds: 28, 0: {one: {<<: *retried, main: {does: {hangs_after: 15}, livenessProbe: *tcp}}}}
live-too-early: {seconds: 30, 0: {one: {<<: *never, main: {does: {opens_after: 60}, livenessProbe: {<<: *tcp, initialDelaySeconds: 12}}}}}
live-in-time: {seconds: 30, 0: {one: {main: {does: {opens_after: 8}, livenessProbe: {<<: *tcp, failureThreshold: 14}}}}}
live-first-period: {seconds: 45, 0: {one: {<<: *never, main: {does: {opens_after: 60}, livenessProbe: {<<: *tcp, periodSeconds: 10}}}}}
live-between-two-probes: {seconds: 60, 0: {one: {<<: *never, main: {does: {opens_after: 14, hangs_after: 17}, livenessProbe: {<<: *tcp, periodSeconds: 10, initialDelaySeconds: 5}}}}}
live-counted-anew: {slack: 5, seconds: 62, 0: {one: {<<: *never, main: {does: {opens_after: 15, hangs_after: 25}, livenessProbe: {<<: *tcp, periodSeconds: 10, initialDelaySeconds: 5}}}}}
live-grace: {seconds: 40, 0: {one: {<<: *never, terminationGracePeriodSeconds: 15, main: {does: {hangs_after: 8, stops_in: null}, livenessProbe: *tcp}}}}
live-own-grace: {seconds: 35, 0: {one: {<<: *never, main: {does: {hangs_after: 8, stops_in: null}, readinessProbe: *tcp, livenessProbe: {<<: *tcp, failureThreshold: 5, terminationGracePeriodSeconds: 8}}}}}
live-own-grace-again: {seconds: 36, 0: {one: {main: {does: {opens_after: 4, hangs_after: 14, stops_in: null}, readinessProbe: *tcp, livenessProbe: {<<: *tcp, failureThreshold: 7, terminationGracePeriodSeconds: 6}}}}}
live-own-grace-of-one: {seconds: 30, 0: {one: {<<: *never, containers: {a: *apart, b: {does: {hangs_after: 8, stops_in: null}, livenessProbe: {<<: *tcp, terminationGracePeriodSeconds: 8}}}}}}
live-pre-stop: {seconds: 36, 0: {one: {<<: *never, containers: {a: *apart, b: {lifecycle: {preStop: {exec: {command: [drain]}}}, does: {hangs_after: 8, hook_takes: 10}, readinessProbe: *tcp, livenessProbe: {<<: *tcp, failureThreshold: 5}}}}}}
live-no-such-port: {seconds: 18, 0: {one: {main: {does: {ports: [1000]}, livenessProbe: {<<: *tcp, tcpSocket: {port: web}}}}}}
startup-protects: {seconds: 28, 0: {one: {main: {does: {opens_after: 14}, startupProbe: {<<: *tcp, failureThreshold: 30}, livenessProbe: *tcp, readinessProbe: *tcp}}}}
startup-alone: {seconds: 36, 0: {one: {main: {does: {opens_after: 6, hangs_after: 16}, startupProbe: {<<: *tcp, failureThreshold: 10}}}}}
startup-delay: {seconds: 25, driven: true, 0: {one: {main: {startupProbe: {<<: *tcp, initialDelaySeconds: 12}}}}}
startup-defaults: {seconds: 45, 0: {one: {<<: *never, main: {does: {opens_after: 90}, startupProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 5}}}}}
startup-first-period: {seconds: 40, 0: {one: {main: {does: {opens_after: 26}, startupProbe: {tcpSocket: {port: 8080}}}}}}
startup-at-once: {seconds: 25, 0: {one: {main: {startupProbe: {tcpSocket: {port: 8080}}}}}}
startup-fails: {seconds: 36, 0: {one: {main: {does: {opens_after: 90, stops_in: null}, startupProbe: {<<: *tcp, failureThreshold: 12, terminationGracePeriodSeconds: 10}}}}}
startup-then-liveness: {seconds: 36, 0: {one: {<<: *never, main: {does: {opens_after: 8, hangs_after: 20}, startupProbe: {<<: *tcp, failureThreshold: 30}, livenessProbe: *tcp}}}}
startup-then-readiness: {seconds: 30, 0: {one: {main: {does: {opens_after: 8}, startupProbe: {<<: *tcp, failureThreshold: 30}, readinessProbe: {<<: *tcp, periodSeconds: 20}}}}}
gates-one: {seconds: 34, driven: true, 0: {one: *gated}, 10: {patch Pod/status one: *open}, 22: {patch Pod/status one: *shut}}
gates-two:
  seconds: 30
  0: {one: {readinessGates: [{conditionType: example.com/a}, {conditionType: example.com/b}]}}
  6: {patch Pod/status one: *open}
  18: {patch Pod/status one: {status: {conditions: [{type: example.com/b, status: "True"}]}}}
gates-before-the-probe: {seconds: 28, 0: {one: {<<: *gated, main: {does: {opens_after: 16}, readinessProbe: *tcp}}}, 5: {patch Pod/status one: *open}}

# Hooks and termination
hooks-post-start: {seconds: 22, 0: {one: {main: *post10}}}
hooks-post-start-command: {seconds: 22, 0: {one: {main: {does: {hook_takes: 10}, lifecycle: {postStart: {exec: {command: [warm]}}}, readinessProbe: *tcp}}}}
hooks-post-start-of-the-first: {seconds: 22, 0: {one: {containers: {a: *post10, b: {}}}}}
hooks-sleep: {seconds: 30, driven: true, 0: {one: {main: *pre10}}, 8: {delete Pod one}}
hooks-command-sleeps: {seconds: 30, driven: true, 0: {one: {main: {lifecycle: {preStop: {exec: {command: [sh, -c, sleep 10]}}}}}}, 8: {delete Pod one}}
hooks-quick-command: {seconds: 18, driven: true, 0: {one: {main: {lifecycle: {preStop: {exec: {command: [drain]}}}}}}, 6: {delete Pod one}}
hooks-request: {seconds: 30, 0: {one: {main: {does: {hook_takes: 10}, lifecycle: {preStop: {httpGet: {port: 8080, path: /hook}}}}}}, 8: {delete Pod one}}
hooks-then-slow: {seconds: 38, driven: true, 0: {one: {main: {<<: [*pre10, *slow]}}}, 8: {delete Pod one}}
hooks-of-both: {seconds: 34, 0: {one: {containers: {a: {lifecycle: {preStop: {sleep: {seconds: 2}}}}, b: *pre10}}}, 8: {delete Pod one}}
hooks-of-one: {seconds: 30, 0: {one: {containers: {a: {}, b: *pre10}}}, 8: {delete Pod one}}
hooks-too-long: {seconds: 32, driven: true, 0: {one: {main: {<<: *deaf, lifecycle: {preStop: {sleep: {seconds: 25}}}}}}, 8: {delete Pod one: {gracePeriodSeconds: 10}}}
hooks-all-of-the-grace: {seconds: 32, 0: {one: {<<: *held, terminationGracePeriodSeconds: 10, main: {<<: *pre10, does: {stops_in: 1}}}}, 8: {delete Pod one}}
hooks-command-too-long: {seconds: 32, 0: {one: {<<: *held, terminationGracePeriodSeconds: 10, main: {lifecycle: {preStop: {exec: {command: [drain]}}}, does: {hook_takes: 40, stops_in: 1}}}}, 8: {delete Pod one}}
stop-at-once: {seconds: 20, driven: true, 0: {one: {}, two: {}}, 8: {delete Pod one}}
stop-slowly: {seconds: 28, driven: true, 0: {one: {main: *slow}}, 8: {delete Pod one}}
stop-deaf: {seconds: 32, driven: true, 0: {one: {terminationGracePeriodSeconds: 12, main: *deaf}}, 8: {delete Pod one}}
stop-own-grace: {seconds: 30, driven: true, 0: {one: {main: *deaf}}, 8: {delete Pod one: {gracePeriodSeconds: 10}}}
stop-sooner: {seconds: 50, 0: {one: {main: *deaf}}, 8: {delete Pod one}, 10: {delete Pod one: {gracePeriodSeconds: 10}}}
stop-by-force: {seconds: 20, driven: true, 0: {one: {}}, 8: {delete Pod one: {gracePeriodSeconds: 0}}}
stop-by-force-deaf: {seconds: 48, 0: {one: {main: *deaf}}, 8: {delete Pod one: {gracePeriodSeconds: 0}}}
stop-and-namesake: {seconds: 25, driven: true, 0: {one: {}}, 11: {delete Pod one: {gracePeriodSeconds: 0}, one: {containers: {other: {}}}}}
stop-held: {seconds: 30, 0: {one: *held}, 8: {delete Pod one}, 20: {patch Pod one: {metadata: {finalizers: null}}}}
stop-held-deaf: {seconds: 30, driven: true, 0: {one: {<<: *held, main: *deaf}}, 8: {delete Pod one: {gracePeriodSeconds: 10}}}
stop-held-one-of-two: {seconds: 22, 0: {one: {<<: *held, containers: {a: {}, b: *deaf}}}, 8: {delete Pod one: {gracePeriodSeconds: 2}}}
stop-held-deaf-sidecar: {seconds: 22, 0: {one: {<<: *held, initContainers: {s: {<<: [*side, *deaf]}}}}, 8: {delete Pod one: {gracePeriodSeconds: 2}}}
stop-held-after-a-probe: {seconds: 40, 0: {one: {<<: *held, main: {does: {opens_after: 99}, startupProbe: {<<: *tcp, failureThreshold: 10}}}}, 27: {delete Pod one}}
stop-held-in-init: {seconds: 22, 0: {one: {<<: *held, initContainers: {a: {does: {ends_after: 60}}}}}, 8: {delete Pod one}}
stop-held-in-back-off: {seconds: 36, 0: {one: {<<: *held, main: *well}}, 23: {delete Pod one}}
stop-held-never-begun: {seconds: 22, driven: true, 0: {one: {<<: *held, main: *env}}, 8: {delete Pod one}}
stop-held-ended: {seconds: 28, driven: true, 0: {one: {<<: [*held, *never], main: *well}}, 18: {delete Pod one}}
stop-sidecars-last: {seconds: 46, 0: {one: {initContainers: {s: {<<: [*side, *slow]}, t: {<<: [*side, *slow]}}, main: *slow}}, 10: {delete Pod one}}
stop-sidecars-hook: {seconds: 40, 0: {one: {initContainers: {s: {<<: [*side, *pre10]}}, main: {does: {stops_in: 12}}}}, 8: {delete Pod one}}
stop-sidecars-long-hook: {seconds: 42, 0: {one: {initContainers: {s: {<<: *side, lifecycle: {preStop: {sleep: {seconds: 20}}}}}, main: {does: {stops_in: 10}}}}, 8: {delete Pod one}}
stop-one-unready: {seconds: 36, 0: {one: {containers: {a: {does: {ports: [9000], stops_in: 20}}, b: {does: {hangs_after: 10, stops_in: 20}, readinessProbe: *tcp}}}}, 6: {delete Pod one}}
stop-unready: {seconds: 40, 0: {one: {main: {does: {hangs_after: 14, stops_in: 20}, readinessProbe: *tcp, livenessProbe: *tcp}}}, 8: {delete Pod one}}
deadline-passes: {seconds: 36, 0: {one: {activeDeadlineSeconds: 20}}, 22: {patch Pod one: *touch}}
deadline-is-met: {seconds: 30, 0: {one: {<<: *never, activeDeadlineSeconds: 16, main: *well}}}
deadline-is-set: {seconds: 36, 0: {one: {main: {does: {stops_in: 12}}}}, 10: {patch Pod one: {spec: {activeDeadlineSeconds: 5}}}}
deadline-not-yet: {seconds: 28, 0: {one: {activeDeadlineSeconds: 12, main: {does: {stops_in: 2}}}}, 11: {patch Pod one: *touch}}
deadline-and-hook: {seconds: 34, 0: {one: {activeDeadlineSeconds: 10, main: *pre10}}}
deadline-deaf: {seconds: 36, driven: true, 0: {one: {activeDeadlineSeconds: 10, terminationGracePeriodSeconds: 12, main: *deaf}}}
deadline-never-begun: {seconds: 28, driven: true, 0: {one: {activeDeadlineSeconds: 12, main: *env}}}

# Images, ConfigMaps and Secrets
image-missing: {seconds: 50, driven: true, 0: {one: {containers: {a: {image: "missing:1"}, b: {}}}}}
image-missing-for-init: {seconds: 12, 0: {one: {initContainers: {a: {image: "missing:1"}}}}}
image-mended: {seconds: 20, 0: {one: {main: {image: "missing:1"}}}, 8: {patch Pod one: {spec: {containers: [{name: main, image: "image-mended/0:1"}]}}}}
env-stays: {seconds: 30, driven: true, 0: {create ConfigMap a: *v1, one: {main: {<<: *env, does: {ends_after: 18, exit_code: 1}}}}, 6: {patch ConfigMap a: *v2}}
env-comes-late: {seconds: 28, slack: 6, driven: true, 0: {one: {containers: {a: *env, b: {}}}}, 8: {create ConfigMap a: *v1}}
env-goes: {seconds: 45, slack: 15, 0: {create ConfigMap a: *v1, one: {main: {<<: *env, does: {ends_after: 12, exit_code: 1}}}}, 6: {delete ConfigMap a}}
env-and-forced: {seconds: 24, 0: {create ConfigMap b: *v1, a: {main: *env}, b: {main: *env}, c: *claims, d: {volumes: [{name: v, configMap: {name: b}}], main: *mounts}}, 10: {patch Pod d: *touch}, 11: {delete Pod a: &now {gracePeriodSeconds: 0}, delete Pod b: *now, delete Pod c: *now, delete Pod d: *now}}
env-of-init: {seconds: 12, 0: {one: {initContainers: {a: *env}}}}
env-of-a-sidecar: {seconds: 14, driven: true, 0: {one: {initContainers: {s: {<<: [*side, *env]}}}}}
env-missing:
  seconds: 12
  driven: true
  0: &needy
    secret: {main: {envFrom: [{secretRef: {name: a}}]}}
    key: {main: {env: [{name: P, value: plain}, {name: K, valueFrom: {configMapKeyRef: {name: a, key: k}}}]}}
    secret-key: {main: {env: [{name: K, valueFrom: {secretKeyRef: {name: a, key: k}}}]}}
    optional: {main: {envFrom: [{configMapRef: {name: a, optional: true}}]}}
env-there: {seconds: 13, 0: {create ConfigMap a: *v1, create Secret a: *s1}, 1: *needy}
env-no-such-key: {seconds: 13, 0: {create ConfigMap a: {data: {other: v-1}}, create Secret a: {}}, 1: *needy}
env-optional-key: {seconds: 12, 0: {create ConfigMap a: {}, one: {main: {env: [{name: K, valueFrom: {configMapKeyRef: {name: a, key: k, optional: true}}}]}}}}
env-binary-key: {seconds: 12, 0: {create ConfigMap a: {binaryData: {k: eA==}}, one: {main: {env: [{name: K, valueFrom: {configMapKeyRef: {name: a, key: k}}}]}}}}
files-missing:
  seconds: 12
  driven: true
  0: &mounting
    map: {volumes: [{name: v, configMap: {name: a, items: [{key: k, path: k}]}}], main: *mounts}
    secret: {volumes: [{name: v, secret: {secretName: a}}], main: *mounts}
    projected: {volumes: [{name: v, projected: {sources: [{secret: {name: a, items: [{key: k, path: s}]}}, {configMap: {name: a}}]}}], main: *mounts}
    optional: {volumes: [{name: v, configMap: {name: a, optional: true}}], main: *mounts}
files-there: {seconds: 13, 0: {create ConfigMap a: *v1, create Secret a: *s1}, 1: *mounting}
files-no-such-key: {seconds: 13, 0: {create ConfigMap a: {}, create Secret a: {}}, 1: *mounting}
files-binary-key: {seconds: 12, 0: {create ConfigMap a: {binaryData: {k: eA==}}, one: {volumes: [{name: v, configMap: {name: a, items: [{key: k, path: k}]}}], main: *mounts}}}
files-not-mounted: {seconds: 12, 0: {one: *map}}
files-empty-dir: {seconds: 12, driven: true, 0: {one: {volumes: [{name: v, emptyDir: {}}], main: *mounts}}}
files-hold-up-init: {seconds: 12, 0: {one: {<<: *map, initContainers: {a: *well}, main: *mounts}}}
files-come-late: {seconds: 22, driven: true, 0: {one: {<<: *map, main: *mounts}}, 6: {create ConfigMap a: *v1}}
files-follow: {seconds: 130, slack: 35, driven: true, 0: {create ConfigMap a: *v1, one: {<<: *map, main: *mounts}}, 8: {patch ConfigMap a: *v2}}
files-follow-when-touched:
  seconds: 26
  driven: true
  0:
    create ConfigMap a: *v1
    create Secret a: *s1
    one: {volumes: [{name: v, configMap: {name: a}}, {name: w, secret: {secretName: a}}], main: {volumeMounts: [{name: v, mountPath: /data, subPath: k}, {name: w, mountPath: /data2}]}}
    two: {<<: *map, main: *file}
    init: {<<: *map, initContainers: {a: {<<: *mounts, does: {ends_after: 60}}}}
  8: {patch ConfigMap a: *v2, patch Secret a: *s2}
  14: {patch Pod one: *touch, patch Pod two: *touch, patch Pod init: *touch}
files-stay: {seconds: 30, 0: {create ConfigMap a: *v1, one: {<<: *map, initContainers: {a: {<<: *mounts, does: {ends_after: 14}}}, main: *mounts}}, 6: {delete ConfigMap a}}

# Admission
room-cpu: {pods: 9, seconds: 18, driven: true, 0: {a: {main: *half}}, 2: {b: {main: *most}}, 6: {c: {main: *half}}, 8: {d: {}}}
room-other:
  pods: 2
  seconds: 20
  0: {a: {main: {resources: {requests: {memory: 900Mi}}}}}
  2: {b: {main: {resources: {requests: {memory: 1Mi}}}}}
  4: {c: {initContainers: {i: {resources: {requests: {cpu: 2}}}}}}
  6: {d: {}}
  8: {e: {}}
room-after-an-end: {pods: 9, seconds: 26, driven: true, 0: {a: {<<: *never, main: {<<: [*most, *well]}}}, 16: {b: {main: *most}}}
room-while-stopping: {pods: 9, seconds: 32, driven: true, 0: {a: {main: {<<: [*most, *slow]}}}, 6: {delete Pod a}, 8: {b: {main: *most}}, 22: {c: {main: *most}}}
room-refused-and-deleted: {differs: *refused, seconds: 18, 0: {one: {<<: [*held, *picky]}, two: *picky}, 8: {delete Pod one, delete Pod two}}
room-labels:
  pods: 9
  seconds: 18
  driven: true
  0: {a: *picky, b: &affine {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}}}}}
  3: {patch Node: *label}
  5: {c: *picky, d: *affine}
  9: {patch Node: *unlabel}

# Kubelet restarts
again-nothing-changes: {differs: *anew, pods: 9, seconds: 30, driven: true, 0: {a: {}, b: {main: {readinessProbe: *tcp}}, c: {main: {does: {opens_after: 99}, readinessProbe: *tcp}}}, 8: {crash}, 14: {restart}}
again-meanwhile:
  pods: 9
  seconds: 36
  0: {ends: {<<: *never, main: {does: {ends_after: 10}}}, deleted: {}, forced: {}, crashes: {main: {does: {ends_after: 18, exit_code: 1}}}}
  6: {crash, delete Pod deleted, delete Pod forced: {gracePeriodSeconds: 0}, new: {}}
  20: {restart}
again-ready-meanwhile: {pods: 9, seconds: 34, slack: 6, driven: true, 0: {one: {containers: {a: *apart, b: {does: {opens_after: 8}, readinessProbe: *tcp}}}, two: {}}, 5: {crash}, 22: {restart}}
again-label-stays: {pods: 9, seconds: 24, 0: {patch Node: *label}, 2: {one: *picky}, 8: {crash, restart}}
again-power-and-label: {differs: *refused, pods: 9, seconds: 42, slack: 14, 0: {patch Node: *label}, 2: {one: *picky}, 8: {patch Node: *unlabel, crash_node}, 12: {restart}}
again-ended-by-another: {pods: 9, seconds: 34, slack: 12, 0: {one: {main: *deaf}}, 6: {crash, delete Pod one: {gracePeriodSeconds: 2}, patch Pod/status one: {status: {phase: Failed}}}, 10: {restart}}
again-namesake: {pods: 9, seconds: 26, driven: true, 0: {one: {}}, 6: {crash, delete Pod one: {gracePeriodSeconds: 0}, one: {containers: {other: {}}}}, 12: {restart}}
again-never-seen: {pods: 9, seconds: 24, 0: {crash, one: *held, two: {}}, 2: {delete Pod one, delete Pod two}, 10: {restart}}
again-label-is-gone: {pods: 9, seconds: 42, slack: 12, driven: true, 0: {patch Node: *label}, 2: {one: {<<: *picky, main: *deaf}, two: {}}, 8: {patch Node: *unlabel, crash}, 14: {restart}}
again-oldest-first: {pods: 9, seconds: 48, slack: 14, 0: {a: {<<: *never, main: {<<: [*most, *well]}}}, 16: {crash, z: {main: *most}}, 18: {b: {main: *most}}, 22: {restart}}
again-back-off: {drift: 4, pods: 9, seconds: 64, 0: {one: {main: {does: {ends_after: 1, exit_code: 1}}}}, 56: {crash, restart}}
again-power:
  pods: 9
  seconds: 34
  driven: true
  0: {always: {}, never: *never, retried: *retried}
  10: {crash_node}
  18: {restart}
again-power-half-done:
  pods: 9
  seconds: 36
  0: {never: {<<: *never, containers: {a: *well, b: {}}}, retried: {<<: *retried, containers: {a: *well, b: {}}}}
  15: {crash_node}
  20: {restart}
again-power-init: {pods: 9, seconds: 44, 0: {one: {initContainers: {a: *well}}}, 15: {crash_node}, 20: {restart}}
again-power-never-begun: {pods: 9, seconds: 26, 0: {one: {main: *env}, never: {<<: *never, main: *env}}, 6: {crash_node, create ConfigMap a: *v1}, 12: {restart}}
again-power-after-restarts: {differs: {in: [s.lastState], why: "a real kubelet forgets how a sidecar has ended with its node"}, pods: 9, seconds: 44, 0: {one: {initContainers: {s: *side}, main: *later}}, 26: {crash_node}, 30: {restart}}
again-power-in-init: {pods: 9, seconds: 28, 0: {one: {initContainers: {a: {does: {ends_after: 60}}}}}, 8: {crash_node}, 14: {restart}}
again-in-the-grace-period: {pods: 9, seconds: 36, driven: true, 0: {one: {main: {does: {stops_in: 18}}}}, 6: {delete Pod one}, 10: {crash, restart}}
again-power-never-init: {pods: 9, seconds: 32, 0: {one: {<<: *never, initContainers: {a: *well}}, two: {<<: *never, initContainers: {a: {does: {ends_after: 60}}}}}, 15: {crash_node}, 20: {restart}}
again-power-while-held-up: {pods: 9, seconds: 56, slack: 15, 0: {create ConfigMap a: *v1, one: {main: {<<: *env, does: {ends_after: 6, exit_code: 1}}}}, 3: {delete ConfigMap a}, 28: {crash_node, restart}}
again-told-unready: {pods: 9, seconds: 30, driven: true, 0: {one: {}}, 16: {crash, patch Pod/status one: {status: {containerStatuses: [{name: main, ready: false, started: true, state: {running: {}}}]}}, restart}}
again-forced: {pods: 9, seconds: 26, slack: 6, 0: {one: {}}, 5: {crash, delete Pod one: *now}, 8: {restart}}
node-lease-deleted: {pods: 9, seconds: 36, slack: 11, 11: {crash, delete Lease}, 17: {restart}}
node-was-silent: {pods: 9, seconds: 26, 2: {crash, patch Node/status: {status: {conditions: [{type: Ready, status: Unknown}]}}}, 12: {restart}}
node-was-deleted: {pods: 9, seconds: 26, 2: {crash, delete Node}, 12: {restart}}

# Static pods
static-plain: {pods: 9, seconds: 30, slack: 10, driven: true, static: {one: {}, two: {}}, 5: {other: {}}}
static-mirror-deleted: {pods: 9, seconds: 50, slack: 10, static: {one: {}}, 22: {delete Pod one-static-mirror-deleted}}
static-takes-room: {differs: *anew, pods: 9, seconds: 50, slack: 12, static: {one: {main: *half}}, 20: {crash, a: {main: *most}}, 22: {b: {main: *half}}, 24: {restart}}
static-name-is-taken: {differs: *anew, pods: 9, seconds: 50, slack: 12, static: {one: {}}, 6: {crash, delete Pod one-static-name-is-taken: {gracePeriodSeconds: 0}, create Pod one-static-name-is-taken: {metadata: {name: one-static-name-is-taken, annotations: {kubernetes.io/config.mirror: old}}, spec: {nodeName: static-name-is-taken, containers: [{name: old, image: old}]}}}, 22: {restart}}
static-again: {pods: 9, seconds: 30, slack: 12, static: {one: {main: *half}}, 2: {a: {main: *half}}, 6: {crash, restart}}
static-power: {pods: 9, seconds: 44, slack: 12, static: {one: {}}, 4: {crash_node, restart}}
static-ends: {pods: 9, seconds: 40, slack: 6, static: {one: {<<: *never, main: *later}}}
static-crashes: {pods: 9, seconds: 55, slack: 10, static: {one: {main: {does: {ends_after: 32, exit_code: 1}}}}}

# Node pressure
short-just-not: {pods: 9, seconds: 26, 0: {one: {main: {does: {stops_in: null, memory: 900, disk: 84.5}}}}}
short-of-memory:
  pods: 9
  seconds: 40
  0: {big: {main: {does: {stops_in: null, memory: 501}}}, small: {main: {does: {stops_in: null, memory: 400}}}}
  26:
    nothing: {}
    requests: {containers: {a: {}, b: {resources: {requests: {cpu: 10m}}}}}
    critical: *critical
short-of-memory-and-tolerated:
  pods: 9
  seconds: 40
  0: {big: {main: {does: {stops_in: null, memory: 950}}}}
  26:
    tolerates: {tolerations: [{key: node.kubernetes.io/memory-pressure, operator: Exists}]}
    init: {initContainers: {s: {<<: [*side, *half]}}}
    disk: {main: {resources: {requests: {ephemeral-storage: 1Mi}}}}
short-within-its-request: {pods: 9, seconds: 30, 0: {a: {main: {does: {stops_in: null, memory: 700}, resources: {requests: {memory: 700Mi}}}}, b: {priorityClassName: high, main: {does: {stops_in: null, memory: 250}}}}}
short-by-priority: {pods: 9, seconds: 30, 0: {a: {priorityClassName: high, main: {does: {stops_in: null, memory: 700}}}, b: {main: {does: {stops_in: null, memory: 250}}}}}
short-furthest-above: {pods: 9, seconds: 30, 0: {a: {main: {does: {stops_in: null, memory: 600}, resources: {requests: {memory: 500Mi}}}}, b: {main: {does: {stops_in: null, memory: 350}}}}}
short-and-critical: {slack: 6, pods: 9, seconds: 30, 0: {a: {<<: *critical, main: {does: {stops_in: null, memory: 950}}}, b: {main: {does: {stops_in: null, memory: 10}}}}}
short-of-disk: {pods: 9, seconds: 40, 0: {a: {main: {does: {stops_in: null, disk: 30, memory: 100}}}, b: {main: {does: {stops_in: null, disk: 55.5}}}}, 26: {c: {main: *half}, d: *critical}}
short-for-five-minutes: {slack: 10, pods: 9, seconds: 350, 0: {a: {main: {does: {stops_in: null, memory: 950}}}}, 290: {b: {}}, 335: {c: {}}}
short-of-both: {pods: 9, seconds: 40, slack: 10, 0: {a: {main: {does: {stops_in: null, disk: 60, memory: 100}}}, b: {main: {does: {stops_in: null, disk: 30, memory: 850}}}}}
short-by-a-leak: {slack: 12, pods: 9, seconds: 44, 0: {a: {containers: {a: {does: {stops_in: null, memory: 670, leaks: 10}}, b: {<<: *env}}}}}
short-and-disturbed: {pods: 9, seconds: 30, slack: 8, 0: {a: {main: {does: {stops_in: null, memory: 950}}}}, 2: {patch Pod/status a: {status: {conditions: [{type: DisruptionTarget, status: "False"}]}}}}
short-and-ends-well: {pods: 9, seconds: 24, 0: {one: {main: {does: {memory: 950}}}}}

# PersistentVolumeClaims
claims-missing: {seconds: 12, 0: {one: *claims}}
claims-not-bound: {seconds: 12, 0: {create PersistentVolumeClaim c: {spec: *claim}, one: *claims}}
claims-attached:
  pods: 9
  seconds: 80
  slack: 12
  0:
    create PersistentVolumeClaim c: {spec: {<<: *claim, volumeName: first}}
    create PersistentVolume first: {spec: {<<: *volume, claimRef: {namespace: claims-attached, name: c, uid: $UID}}}
    patch PersistentVolumeClaim/status c: *bound
    one: *claims
  22: {patch Node/status: {status: {volumesAttached: [{name: $VOLUMEfirst, devicePath: /dev/null}]}}}
  50: {delete Pod one}
claims-two:
  pods: 9
  seconds: 70
  slack: 12
  driven: true
  0:
    create PersistentVolumeClaim c: {spec: {<<: *claim, volumeName: second}}
    create PersistentVolume second: {spec: {<<: *volume, claimRef: {namespace: claims-two, name: c, uid: $UID}}}
    create PersistentVolumeClaim d: {spec: {<<: *claim, volumeName: third}}
    create PersistentVolume third: {spec: {<<: *volume, claimRef: {namespace: claims-two, name: d, uid: $UID}}}
    patch PersistentVolumeClaim/status c: *bound
    patch PersistentVolumeClaim/status d: *bound
    patch Node/status: {status: {volumesAttached: [{name: $VOLUMEsecond, devicePath: /dev/null}]}}
    one: *claims
    two: {volumes: [{name: v, persistentVolumeClaim: {claimName: d}}], main: *mounts}
    map: {<<: *map, main: *mounts}
    none: {volumes: [{name: v, emptyDir: {}}], main: *mounts}
  36: {delete Pod two}
