"""What must hold where the control plane stands on replicated etcd."""
