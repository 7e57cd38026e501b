"""HorizontalPodAutoscaler (HPA) controller: scales workloads according to their metrics."""
