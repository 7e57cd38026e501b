# Every difference between a plain test and the recordings of a real control plane, by cause.
# `differs` lists the probes and subjects by scenario. test_agreement.py fails for a difference that
# is not listed, and for a listed one that is gone.

# -- The model lacks something

- real: >-
    An API server that gets SIGTERM keeps its open watches for 30 s. Without etcd, it also keeps
    accepting requests for 20 s.
  model: An API server stops at once.
  differs:
    stacked-majority-is-lost-for-good: [cached-list, errors]
    stacked-leader-is-reset: [cached-list]
    stacked-hosts-are-upgraded-in-turn: [watch]
    nodes-hosts-restart-in-turn: [cached-list, balancer]

- real: >-
    A kubelet restarts an API server 1 to 11 s after each back-off has ended. After ten minutes
    these delays add up to between 25 and 47 s.
  model: Restarts it when the back-off ends.
  differs:
    nodes-static-pod-backs-off: [write, watch, cached-list, balancer, reconcile, schedule]
    nodes-quorum-is-lost-with-static-pods: [write, watch, cached-list, balancer]

- real: A paused API server sends nothing, so a client waits until its own timeout.
  model: The client gets the API server's timeout.
  differs:
    nodes-host-is-paused: [errors]
    nodes-api-server-hangs-twice: [errors]

- real: A host that has lost the whole network keeps running, and its watch cache answers 429.
  model: No fault cuts a running host off from its clients, so the host loses power instead.
  differs:
    nodes-leader-loses-the-network: [errors]

# -- The real run is one of several

- real: Any standby may win a Lease, so a later restart may or may not hit the holder.
  model: The first standby wins.
  differs:
    stacked-hosts-are-upgraded-in-turn: [reconcile, schedule]
    nodes-hosts-restart-in-turn: [reconcile, schedule]
    nodes-api-server-hangs-twice: [reconcile, schedule]

- real: Renewals of the manager's Lease went to the silent member, and the manager exited.
  model: The holder is lucky, and keeps its Lease. The margin still reaches the recorded stop.
  differs:
    external-leader-is-cut-off: [manager]

- real: The scheduler lost its Lease too while that member was silent.
  model: >-
    The scheduler keeps its Lease. An API server uses the members in turn, so the requests of other
    controllers probably decide whether a renewal goes to the silent one.
  differs:
    external-leader-is-cut-off: [scheduler]

- real: >-
    The new member needed 8 s to bring the quorum back, so the outage lasted 38 s. The watch caches
    gave up after 34.
  model: The new member needs 2 s, so the quorum returns just before the watch caches give up.
  differs:
    nodes-second-member-fails-in-a-replacement: [errors, cached-list]

- real: The first inspection came 0.3 s before the watcher listed again.
  model: The watcher lists again in the same second.
  differs:
    external-restore-with-bump: [answers]

# -- The probes or the recorder differ

- real: >-
    The recorder restarted the API servers, and counted a kill by the liveness probe towards their
    back-off. nodes-quorum-is-lost-with-static-pods has the same steps with real kubelets.
  model: Does not count that kill, as a real kubelet does not.
  differs:
    nodes-quorum-is-lost-for-ten-minutes: [write, watch, cached-list, schedule]

- real: >-
    The probe's watch returned 62 s after the repair, probably because it had no timeout for the
    retransmissions of its SYN.
  model: Has no TCP.
  differs:
    nodes-leader-loses-the-network: [watch]

- real: >-
    The revision needs 50 s to catch up. The manager then misses the deletion of the probe's pod,
    and never replaces it.
  model: Other traffic catches up sooner, and the simulated probe deletes no pod.
  differs:
    external-restore-without-bump: [watch, reconcile, schedule]

- real: >-
    While eight processes start on the recorder's two cores, the healthy hosts pause for 4 to 13 s,
    even for cached lists.
  model: Has no load.
  differs:
    stacked-two-of-five-hosts-fail: [write, watch, cached-list, reconcile, schedule]
