"""Service networking: kube-proxy, cluster DNS and Ingress routing."""
