"""Random walks: strategies for choosing the next action among the enabled ones.

Each run disables some kinds of action and reweights the rest (swarm testing). Most runs resume from
a rarely reached coverage target.
"""
