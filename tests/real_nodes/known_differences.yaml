# Every difference between a plain test and the recordings of real nodes, by cause.
# `always` lists, by scenario, what every recording shows, and `racy` what only some do.
# test_recordings.py fails for a difference that is not listed, and for a listed one that is gone.

# -- The model lacks something

- kubernetes: >-
    Kills and restarts a container that fails its liveness probe in one sync, so a pod without a
    readiness probe stays Ready.
  model: Takes a second for the restart, and reports the pod as unready meanwhile.
  always:
    hang-and-liveness:
    - "new pod: unready only in the model"
    - "new pod: endpoint unused only in the model"
    - "new pod: ready only in the model"
    - "new pod: endpoint in use only in the model"

# -- Kubernetes has changed since the recorded release

- kubernetes: >-
    Up to 1.34, a restarted kubelet reports its pods as unready until it has probed them. From 1.35,
    ChangeContainerStatusOnKubeletRestart is off (pkg/features/kube_features.go), and they stay Ready.
  model: Follows 1.35.
  always:
    kubelet-spread:
    - "old pod: unready only on real nodes"
    - "old pod: endpoint unused only on real nodes"
    - "old pod: ready only on real nodes"
    - "old pod: endpoint in use only on real nodes"
    kubelet-single:
    - "old pod: unready only on real nodes"
    - "old pod: endpoint unused only on real nodes"
    - "old pod: ready only on real nodes"
    - "old pod: endpoint in use only on real nodes"
    - requests fail only on real nodes

# -- Real timing varies

- kubernetes: Removes an endpoint in up to about a second, which races with a hook of one second.
  model: Fails requests unless the hook lasts longer than the endpoint lag.
  always:
    force-delete: [requests fail only in the model]
  racy:
    prestop-1: [requests fail only in the model]

- kubernetes: >-
    Starts a container 0.5 to 3 seconds after its pod's creation. That decides whether the pod is
    ready before the old one exits, or before a drain's next attempt.
  model: Takes 3 seconds in a plain test.
  racy:
    start-latency-gap: [requests fail only in the model]
    budget-statefulset: ["old web-2: terminating earlier on real nodes"]

- kubernetes: >-
    Restarts a container at the first sync after its backoff, and adds jitter to the time of that
    sync (completeWork in pkg/kubelet/pod_workers.go).
  model: Restarts it when the backoff ends.
  racy:
    crash-loop: ["new pod: web starts later on real nodes"]
    liveness-too-fast: ["new pod: web starts later on real nodes"]
    poststart-fails: ["new pod: web starts later on real nodes"]
    sidecar-exits: ["new pod: logs starts later on real nodes"]

- kubernetes: Kills a container after a failed postStart hook at once, and may report its start later.
  model: Takes a second for a hook that fails.
  racy:
    poststart-fails: ["new pod: web exits precedes restart counted on real nodes"]

- kubernetes: >-
    Sometimes skips a backoff after a failed probe, probably because the exited container from which
    it counts has been garbage collected.
  model: Remembers that exit.
  racy:
    liveness-too-fast: ["new pod: web starts earlier on real nodes"]

- kubernetes: Takes up to about ten seconds after a partition to report its pods as Ready again.
  model: Reports them when the back-off of its watches ends, here after five seconds.
  racy:
    cut-spread: ["old pod: ready later on real nodes"]
    cut-single: ["old pod: ready later on real nodes"]
