"""This process and its children: forking, cleaning up, and the garbage collector."""
