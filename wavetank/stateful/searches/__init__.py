"""The searches for a failure of a machine. ``searches.py`` lists them."""
