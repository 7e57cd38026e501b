"""The kubelet: runs the pods of a node and reports their status to the API server."""
