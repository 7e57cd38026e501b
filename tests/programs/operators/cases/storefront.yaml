apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: sites.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: sites, singular: site, kind: Site}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [size, port, initImage, timeout, region]
              properties:
                size: {type: integer, minimum: 1}
                port: {type: integer}
                nodePort: {type: integer}
                initImage: {type: string}
                image: {type: string}
                pullPolicy: {type: string}
                serviceAccountName: {type: string}
                timeout: {type: integer}
                motd: {type: string}
                comment: {type: string}
                paused: {type: boolean}
                suspend: {type: boolean}
                region:
                  type: string
                  x-kubernetes-validations: [{rule: self == oldSelf}]
                args: {type: array, items: {type: string}}
                podAnnotations: {type: object, additionalProperties: {type: string}}
                env:
                  type: array
                  items:
                    type: object
                    required: [name]
                    properties: {name: {type: string}, value: {type: string}}
                resources:
                  type: object
                  properties:
                    limits:
                      type: object
                      additionalProperties: {x-kubernetes-int-or-string: true}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: example.com/v1
kind: Site
metadata: {name: home, namespace: default}
spec:
  size: 1
  port: 8080
  nodePort: 30080
  initImage: setup:1
  timeout: 30
  region: north
  motd: welcome
  args: [--quiet, --cache]
  env: [{name: MODE, value: fast}]
