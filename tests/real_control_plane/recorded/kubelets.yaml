# What outages of the control plane do to worker nodes. Node N starts on API server N.

nodes-member-dies-beside-its-server:
  what: A follower is down for 170 s. Its host holds no Lease, and one kubelet uses its API server.
  topology: stacked
  nodes: 3
  victim: {leases: false, leader: false}
  steps:
  - crash: {hosts: victim, components: etcd}
  - wait: 170
  - heal

nodes-host-is-paused:
  what: A host without Leases gets SIGSTOP for 75 s. One kubelet uses its API server.
  topology: stacked
  nodes: 3
  victim: {leases: false, leader: false}
  steps:
  - pause: victim
  - wait: 75
  - heal

nodes-hosts-restart-in-turn:
  what: The processes of each host in turn get SIGTERM, and start again 35 s later.
  topology: stacked
  nodes: 3
  victim: {leases: true, leader: true}
  steps:
  - stop: 1
  - wait: 35
  - start: 1
  - wait: 25
  - stop: 2
  - wait: 35
  - start: 2
  - wait: 25
  - stop: 3
  - wait: 35
  - start: 3

nodes-quorum-is-lost-for-ten-minutes:
  what: Both followers are down for 600 s.
  topology: stacked
  nodes: 2
  victim: {leases: true, leader: true}
  steps:
  - crash: {hosts: others, components: etcd}
  - wait: 600
  - heal

nodes-container-exits-during-an-outage:
  what: The only host has no power for 70 s. Meanwhile a container is killed three times.
  topology: stacked
  hosts: 1
  nodes: 2
  steps:
  - power_off: 1
  - wait: 10
  - crash_container: 1
  - wait: 10
  - crash_container: 1
  - wait: 20
  - crash_container: 1
  - wait: 30
  - heal

nodes-static-pod-backs-off:
  what: The only member is down for 600 s. A real kubelet runs the API server as a static pod.
  topology: stacked
  hosts: 1
  nodes: 1
  static_pods: true
  steps:
  - crash: {hosts: 1, components: etcd}
  - wait: 600
  - heal

nodes-quorum-is-lost-with-static-pods:
  what: Both followers are down for 600 s. Real kubelets run the API servers as static pods.
  topology: stacked
  nodes: 1
  static_pods: true
  victim: {leases: true, leader: true}
  steps:
  - crash: {hosts: others, components: etcd}
  - wait: 600
  - heal
