apiVersion: v2
name: hooked
description: A server whose certificate a pre-install hook generates.
version: 0.1.0
