"""DaemonSet controller: runs one pod on every eligible node."""
