"""The scheduler: scheduling queue, cache of assumed pods, and filter and score plugins."""
