"""Node machines: the containers that actually run on a node, independent of its kubelet."""
