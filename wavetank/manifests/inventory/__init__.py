"""The one path from manifests into the model, shared by check, feasible, whatif, serve and hunt."""
