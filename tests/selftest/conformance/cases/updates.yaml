# Validation that depends on the stored object or its namespace, which `conform validation` omits.

parts:
  - &merge merge-patch+json
  - &strategic strategic-merge-patch+json
  - &x {name: x}
  - &c {name: c, image: "web:1"}
  - &label {metadata: {labels: {a: b}}}
  - &condition {type: Tested, status: "True", reason: R, message: m, lastTransitionTime: "2019-01-01T00:00:00Z"}
  - &request {name: a, exactly: {deviceClassName: a}}
  - &admin {devices: {requests: [*request, {name: b, exactly: {deviceClassName: a, adminAccess: true}}]}}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 3Gi}}}

service-cidrs:
  - [create servicecidrs, {metadata: *x, spec: {cidrs: [10.7.0.0/24]}}]
  - ["patch servicecidrs/x?dryRun=All", {spec: {cidrs: !each [[10.8.0.0/24], [10.7.0.0/24, 10.8.0.0/24], ["fd00:7::/112", 10.7.0.0/24]]}}, *merge]
  - [patch servicecidrs/x, {spec: {cidrs: [10.7.0.0/24, "fd00:7::/112"]}}, *merge]
  - [patch servicecidrs/x, {spec: {cidrs: !each [[10.7.0.0/24], [10.7.0.0/24, "fd00:8::/112"]]}}, *merge]
  - [create ipaddresses, {metadata: {name: 10.7.0.9}, spec: {parentRef: {resource: pods, name: a}}}]
  - [patch ipaddresses/10.7.0.9, {spec: {parentRef: {name: b}}}, *merge]
definition:
  - - create customresourcedefinitions
    - metadata: {name: ships.NAMESPACE.io}
      spec:
        group: NAMESPACE.io
        scope: Namespaced
        names: {plural: ships, kind: Ship}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
          zero: {type: number, multipleOf: 0}, negative: {type: integer, multipleOf: -2}, tenth: {type: number, multipleOf: 0.1}, cent: {type: number, multipleOf: 0.01}}}}}]
  - OTHERS
  - [patch customresourcedefinitions/ships.NAMESPACE.io, !each [*label, {spec: {scope: Cluster}}, {spec: {names: {kind: Boat}}}], *merge]
  - [&ship "create /apis/NAMESPACE.io/v1/namespaces/NAMESPACE/ships?dryRun=All", {<<: &head {apiVersion: NAMESPACE.io/v1, kind: Ship, metadata: *x}, zero: !each [0, 1.5]}]
  - [*ship, {<<: *head, negative: 4}]
  - [*ship, {<<: *head, tenth: !each [0.3, 0.35, 0.7]}]
  - [*ship, {<<: *head, cent: !each [0.07, 0.29, 19.99, 0.075]}]
nodes:
  - [create nodes, {metadata: *x}]
  - [patch nodes/x, {spec: {externalID: a}}, *merge]
  - [create csinodes, {metadata: *x, spec: {drivers: [&driver {name: a, nodeID: a}]}}]
  - ["patch csinodes/x?dryRun=All", {spec: {drivers: [!each [{name: a, nodeID: b}, {name: b, nodeID: b}, {<<: *driver, topologyKeys: [a]}]]}}, *merge]
conditions:
  - [create poddisruptionbudgets, {metadata: *x, spec: {minAvailable: 1}}]
  - [create flowschemas, {metadata: *x, spec: {matchingPrecedence: !each [1, 2], priorityLevelConfiguration: *x}}]
  - [create prioritylevelconfigurations, {metadata: *x, spec: {type: Limited, limited: !each [omit, {limitResponse: {type: Reject}}]}}]
  - [create validatingadmissionpolicies, {metadata: *x, spec: {validations: [{expression: "true"}], matchConstraints: {resourceRules: [{apiGroups: [a], apiVersions: [v1], resources: [a], operations: [CREATE]}]}}}]
  - - ["patch ", !each [poddisruptionbudgets, flowschemas, prioritylevelconfigurations, validatingadmissionpolicies], "/x/status?dryRun=All"]
    - status:
        conditions: !each
          - [*condition]
          - [*condition, *condition]
          - [{<<: *condition, reason: Not Good, status: "true", type: a b}]
    - *merge
  - [patch poddisruptionbudgets/x/status, {status: {conditions: [{type: A, status: "True", observedGeneration: -1}]}}, *merge]
admin-access:
  - [create resourceclaims, {metadata: *x, spec: *admin}]
  - [create resourceclaimtemplates, {metadata: *x, spec: {spec: *admin}}]
  - [patch namespaces/NAMESPACE, {metadata: {labels: {resource.kubernetes.io/admin-access: "true"}}}, *merge]
  - [create resourceclaims, {metadata: *x, spec: *admin}]
  - [create resourceclaimtemplates, {metadata: *x, spec: {spec: *admin}}]
  - [patch namespaces/NAMESPACE, {metadata: {labels: {resource.kubernetes.io/admin-access: "True"}}}, *merge]
  - [create resourceclaims, {metadata: {name: other}, spec: *admin}]
  - [["patch ", !each [resourceclaims, resourceclaimtemplates], /x], *label, *merge]
claim-templates:
  - [create resourceclaimtemplates, {metadata: *x, spec: {spec: {}}}]
  - [edit resourceclaimtemplates/x, !each [{}, *label]]
  - [update resourceclaimtemplates/x, {metadata: *x, spec: !each [{}, {metadata: {}, spec: {devices: {}}}]}]
  - [create resourceclaimtemplates, {metadata: {name: full}, spec: {spec: {devices: {requests: [*request]}}}}]
  - [edit resourceclaimtemplates/full, !each [{}, *label]]
  - [patch resourceclaimtemplates/full, {spec: *label}, *merge]
selectors:
  - [["get ", !each [replicasets, replicationcontrollers], "?fieldSelector=status.replicas=0"]]
  - [create resourceslices, {metadata: *x, spec: {driver: a, nodeName: a, pool: {name: a, generation: 1, resourceSliceCount: 1}}}]
  - [["get resourceslices?fieldSelector=spec.", !each [nodeName=a, nodeName=b, driver=a]]]
  - get certificatesigningrequests?fieldSelector=spec.signerName=example.com/a
bound-claim:
  - [create persistentvolumeclaims, {metadata: *x, spec: *claim}]
  - &modify [patch persistentvolumeclaims/x, {spec: {volumeAttributesClassName: !each [a, b]}}, *merge]
  - [patch persistentvolumeclaims/x/status, {status: {phase: Bound, capacity: {storage: 1Gi}}}, *merge]
  - *modify
  - &unset ["patch persistentvolumeclaims/x?dryRun=All", {spec: {volumeAttributesClassName: !each [null, ""]}}, *merge]
  - [patch persistentvolumeclaims/x/status, {status: {currentVolumeAttributesClassName: b}}, *merge]
  - *unset
  - [patch persistentvolumeclaims/x, {spec: {resources: {requests: {storage: !each [2Gi, 1Gi]}}}}, *merge]
  - [patch persistentvolumeclaims/x, {spec: {resources: {limits: {storage: 9Gi}}}}, *merge]
workloads:
  - [create statefulsets, {metadata: *x, spec: {selector: {matchLabels: {a: b}}, template: {<<: *label, spec: {containers: [*c]}}, volumeClaimTemplates: [{metadata: *x, spec: *claim}]}}]
  - [patch statefulsets/x, {spec: {template: {spec: {containers: [{<<: *c, volumeMounts: [{name: !each [missing, x], mountPath: /a}]}]}}}}, *merge]
  - [create jobs, {metadata: *x, spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [*c]}}}}]
  - - patch jobs/x
    - spec:
        template:
          spec:
            affinity: !each
              - {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a}]}}
              - {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}}}
    - *merge
pods:
  - [create pods, {metadata: *x, spec: {containers: [*c]}}]
  - ["patch pods/x?dryRun=All", {spec: {containers: [{name: c, image: !each [web, "web:2"]}]}}, !each [*merge, *strategic]]
  - [patch pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [{name: e, image: e, securityContext: {procMount: Other}}]}}, *merge]
  - [patch pods/x/status, {status: !each [{nominatedNodeName: A_b}, {observedGeneration: -1}]}, *merge]
  - [create pods, {metadata: {name: whole}, spec: {resources: &one {requests: {cpu: "1"}}, containers: [{<<: *c, resources: *one}]}}]
  - [patch pods/whole/resize, {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}, *strategic]
service-owners:
  - MANAGED
  - [create services, {metadata: *x, spec: {clusterIP: None, selector: {a: b}}}]
  - [patch services/x, {spec: {clusterIPs: null}}, *merge]
