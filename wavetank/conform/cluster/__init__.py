"""Stories that a real control plane has lived through, and what its controllers made of them."""
