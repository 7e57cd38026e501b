"""The cost of plain tests on large clusters, and of a real control plane."""
