"""One real program alone, before an API that does what a script says; and the model after it."""
