"""One call of a user's rule: its process, its own calls, and what is injected into them."""
