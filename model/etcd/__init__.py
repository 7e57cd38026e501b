"""etcd: the MVCC key-value store, and the servers that replicate it through Raft."""
