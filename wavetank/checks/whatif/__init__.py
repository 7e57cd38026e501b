"""``wavetank whatif``: predicts drains, upgrades, node losses, added nodes and scaling.

Three methods are used. A simulation runs drains in the model, starting from the dumped state
(:class:`SimulatedCluster`, :class:`InitialStateBuilder`). A faster plan uses the model's decisions
without its API server, to choose orders and to evaluate losses and scaling
(:class:`PlannedCluster`). The feasibility solver decides whether any scheduler could do better.
"""
