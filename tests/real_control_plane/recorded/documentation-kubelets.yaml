# Written from the documentation of etcd and Kubernetes by a language model that had not read
# wavetank's source or manual. The sources are abbreviated as in documentation.yaml.

# etcd: failures/, "Leader failure".
nodes-leader-loses-the-network:
  what: The etcd leader's host loses the whole network for 120 s. Meanwhile web is scaled up.
  topology: stacked
  nodes: 3
  toleration_seconds: 20
  victim: {leases: false, leader: true}
  steps:
  - cut: {hosts: victim, from_clients: true}
  - wait: 5
  - scale: 6
  - wait: 115
  - heal

# Kubernetes: tasks/administer-cluster/configure-upgrade-etcd/, "Replacing a failed etcd member".
nodes-second-member-fails-in-a-replacement:
  what: A dead member is replaced. Before the new one starts, another dies, and a container exits.
  topology: external
  nodes: 3
  toleration_seconds: 20
  victim: {leases: false, leader: false}
  steps:
  - crash: {hosts: victim, components: etcd}
  - wait: 20
  - member_remove: victim
  - wait: 15
  - member_add: new1
  - wait: 25
  - crash: {hosts: follower1, components: etcd}
  - wait: 10
  - crash_container: 1
  - wait: 20
  - start: {hosts: new1, components: etcd}
  - wait: 40
  - start: {hosts: follower1, components: etcd}

# Kubernetes: concepts/architecture/nodes/, "Node controller" and "Conditions".
nodes-manager-dies-after-a-node:
  what: A node loses power for good. After 30 s, the active controller manager is down for 130 s.
  topology: stacked
  nodes: 3
  toleration_seconds: 20
  steps:
  - power_off_node: 3
  - wait: 30
  - crash: {hosts: 1, components: manager}
  - wait: 130
  - start: {hosts: 1, components: manager}

# docs/ha-considerations.md in kubernetes/kubeadm, "haproxy configuration".
nodes-api-server-hangs-twice:
  what: The API server of one kubelet gets SIGSTOP for 65 s, and then its next one for 120 s.
  topology: stacked
  nodes: 3
  toleration_seconds: 20
  steps:
  - pause_server_of: 1
  - wait: 5
  - delete_pod: 1
  - wait: 60
  - heal
  - wait: 25
  - pause_server_of: 1
  - wait: 120
  - heal

# Kubernetes: concepts/architecture/nodes/, "Heartbeats".
nodes-all-api-servers-stop:
  what: All API servers stop, and a node loses power. One server returns 80 s before the others.
  topology: stacked
  nodes: 3
  toleration_seconds: 20
  steps:
  - stop: {hosts: all, components: api}
  - wait: 30
  - power_off_node: 2
  - wait: 50
  - start: {hosts: 3, components: api}
  - wait: 20
  - scale: 5
  - wait: 60
  - start: {hosts: [1, 2], components: api}
  - wait: 70

# Kubernetes: concepts/architecture/nodes/, "Rate limits on eviction". The nodes are in one zone.
nodes-two-of-three-are-cut-off:
  what: Two of three nodes are cut off. One returns after 100 s, and the other after 180 s.
  topology: stacked
  nodes: 3
  toleration_seconds: 20
  steps:
  - cut_node: 1
  - cut_node: 2
  - wait: 100
  - heal_node: 1
  - wait: 80
  - heal_node: 2
  - wait: 50
