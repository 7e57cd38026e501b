"""The simulated message network between the model's members and components."""
