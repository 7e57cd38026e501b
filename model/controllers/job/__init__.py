"""Job controller: runs pods to completion and records their results."""
