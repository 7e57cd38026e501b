"""``wavetank check`` and ``wavetank feasible``: static checks and simulations of manifests."""
