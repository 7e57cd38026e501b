"""Client-side machinery between the API server and a controller: informers, views, work queue."""
