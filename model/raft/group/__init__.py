"""A Raft group: members with their disks, the network between them, and the model's actions."""
