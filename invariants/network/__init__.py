"""What must hold of requests on their way to pods."""
