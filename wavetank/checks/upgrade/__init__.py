"""``wavetank check NEW --from OLD``: applies new manifests to the converged old ones.

``plan.py`` decides which requests the deployment tool sends, ``patches.py`` computes their bodies,
``simulation.py`` sends them to the model, and ``advice.py`` covers what needs no simulation.
"""
