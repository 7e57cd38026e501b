"""Sample objects of every kind, and sessions of HTTP requests to the API server."""
