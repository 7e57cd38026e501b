"""Random walks: strategies for choosing the next action among the enabled ones."""
