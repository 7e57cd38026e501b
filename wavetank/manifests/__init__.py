"""Parses Kubernetes manifests and cluster dumps into the model's API objects."""

from wavetank.manifests.read import Manifests as Manifests
from wavetank.manifests.read import read_manifests as read_manifests
