"""The interactive trace viewer: a run that the user steps and branches, and its HTTP server."""
