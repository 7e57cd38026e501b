"""What must hold of etcd: its servers, its answers, its watches."""
