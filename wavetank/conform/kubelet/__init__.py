"""The model's kubelet beside a real one, whose containers are played."""
