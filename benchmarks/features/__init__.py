"""The CPU time of each feature, on generated inputs."""
