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
  - [POST servicecidrs, {metadata: *x, spec: {cidrs: [10.7.0.0/24]}}]
  - ["PATCH servicecidrs/x?dryRun=All", {spec: {cidrs: !each [[10.8.0.0/24], [10.7.0.0/24, 10.8.0.0/24], ["fd00:7::/112", 10.7.0.0/24]]}}, *merge]
  - [PATCH servicecidrs/x, {spec: {cidrs: [10.7.0.0/24, "fd00:7::/112"]}}, *merge]
  - [PATCH servicecidrs/x, {spec: {cidrs: !each [[10.7.0.0/24], [10.7.0.0/24, "fd00:8::/112"]]}}, *merge]
  - [POST ipaddresses, {metadata: {name: 10.7.0.9}, spec: {parentRef: {resource: pods, name: a}}}]
  - [PATCH ipaddresses/10.7.0.9, {spec: {parentRef: {name: b}}}, *merge]
definition:
  - - POST customresourcedefinitions
    - metadata: {name: ships.NAMESPACE.io}
      spec:
        group: NAMESPACE.io
        scope: Namespaced
        names: {plural: ships, kind: Ship}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
          zero: {type: number, multipleOf: 0}, negative: {type: integer, multipleOf: -2}, tenth: {type: number, multipleOf: 0.1}, cent: {type: number, multipleOf: 0.01}}}}}]
  - OTHERS
  - [PATCH customresourcedefinitions/ships.NAMESPACE.io, !each [*label, {spec: {scope: Cluster}}, {spec: {names: {kind: Boat}}}], *merge]
  - [&ship "POST /apis/NAMESPACE.io/v1/namespaces/NAMESPACE/ships?dryRun=All", {<<: &head {apiVersion: NAMESPACE.io/v1, kind: Ship, metadata: *x}, zero: !each [0, 1.5]}]
  - [*ship, {<<: *head, negative: 4}]
  - [*ship, {<<: *head, tenth: !each [0.3, 0.35, 0.7]}]
  - [*ship, {<<: *head, cent: !each [0.07, 0.29, 19.99, 0.075]}]
nodes:
  - [POST nodes, {metadata: *x}]
  - [PATCH nodes/x, {spec: {externalID: a}}, *merge]
  - [POST csinodes, {metadata: *x, spec: {drivers: [&driver {name: a, nodeID: a}]}}]
  - ["PATCH csinodes/x?dryRun=All", {spec: {drivers: [!each [{name: a, nodeID: b}, {name: b, nodeID: b}, {<<: *driver, topologyKeys: [a]}]]}}, *merge]
conditions:
  - [POST poddisruptionbudgets, {metadata: *x, spec: {minAvailable: 1}}]
  - [POST flowschemas, {metadata: *x, spec: {matchingPrecedence: !each [1, 2], priorityLevelConfiguration: *x}}]
  - [POST prioritylevelconfigurations, {metadata: *x, spec: {type: Limited, limited: !each [omit, {limitResponse: {type: Reject}}]}}]
  - [POST validatingadmissionpolicies, {metadata: *x, spec: {validations: [{expression: "true"}], matchConstraints: {resourceRules: [{apiGroups: [a], apiVersions: [v1], resources: [a], operations: [CREATE]}]}}}]
  - - ["PATCH ", !each [poddisruptionbudgets, flowschemas, prioritylevelconfigurations, validatingadmissionpolicies], "/x/status?dryRun=All"]
    - status:
        conditions: !each
          - [*condition]
          - [*condition, *condition]
          - [{<<: *condition, reason: Not Good, status: "true", type: a b}]
    - *merge
  - [PATCH poddisruptionbudgets/x/status, {status: {conditions: [{type: A, status: "True", observedGeneration: -1}]}}, *merge]
admin-access:
  - [POST resourceclaims, {metadata: *x, spec: *admin}]
  - [POST resourceclaimtemplates, {metadata: *x, spec: {spec: *admin}}]
  - [PATCH namespaces/NAMESPACE, {metadata: {labels: {resource.kubernetes.io/admin-access: "true"}}}, *merge]
  - [POST resourceclaims, {metadata: *x, spec: *admin}]
  - [POST resourceclaimtemplates, {metadata: *x, spec: {spec: *admin}}]
  - [PATCH namespaces/NAMESPACE, {metadata: {labels: {resource.kubernetes.io/admin-access: "True"}}}, *merge]
  - [POST resourceclaims, {metadata: {name: other}, spec: *admin}]
  - [["PATCH ", !each [resourceclaims, resourceclaimtemplates], /x], *label, *merge]
claim-templates:
  - [POST resourceclaimtemplates, {metadata: *x, spec: {spec: {}}}]
  - [EDIT resourceclaimtemplates/x, !each [{}, *label]]
  - [PUT resourceclaimtemplates/x, {metadata: *x, spec: !each [{}, {metadata: {}, spec: {devices: {}}}]}]
  - [POST resourceclaimtemplates, {metadata: {name: full}, spec: {spec: {devices: {requests: [*request]}}}}]
  - [EDIT resourceclaimtemplates/full, !each [{}, *label]]
  - [PATCH resourceclaimtemplates/full, {spec: *label}, *merge]
selectors:
  - [["GET ", !each [replicasets, replicationcontrollers], "?fieldSelector=status.replicas=0"]]
  - [POST resourceslices, {metadata: *x, spec: {driver: a, nodeName: a, pool: {name: a, generation: 1, resourceSliceCount: 1}}}]
  - [["GET resourceslices?fieldSelector=spec.", !each [nodeName=a, nodeName=b, driver=a]]]
  - GET certificatesigningrequests?fieldSelector=spec.signerName=example.com/a
bound-claim:
  - [POST persistentvolumeclaims, {metadata: *x, spec: *claim}]
  - &modify [PATCH persistentvolumeclaims/x, {spec: {volumeAttributesClassName: !each [a, b]}}, *merge]
  - [PATCH persistentvolumeclaims/x/status, {status: {phase: Bound, capacity: {storage: 1Gi}}}, *merge]
  - *modify
  - &unset ["PATCH persistentvolumeclaims/x?dryRun=All", {spec: {volumeAttributesClassName: !each [null, ""]}}, *merge]
  - [PATCH persistentvolumeclaims/x/status, {status: {currentVolumeAttributesClassName: b}}, *merge]
  - *unset
  - [PATCH persistentvolumeclaims/x, {spec: {resources: {requests: {storage: !each [2Gi, 1Gi]}}}}, *merge]
  - [PATCH persistentvolumeclaims/x, {spec: {resources: {limits: {storage: 9Gi}}}}, *merge]
workloads:
  - [POST statefulsets, {metadata: *x, spec: {selector: {matchLabels: {a: b}}, template: {<<: *label, spec: {containers: [*c]}}, volumeClaimTemplates: [{metadata: *x, spec: *claim}]}}]
  - [PATCH statefulsets/x, {spec: {template: {spec: {containers: [{<<: *c, volumeMounts: [{name: !each [missing, x], mountPath: /a}]}]}}}}, *merge]
  - [POST jobs, {metadata: *x, spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [*c]}}}}]
  - - PATCH jobs/x
    - spec:
        template:
          spec:
            affinity: !each
              - {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a}]}}
              - {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}}}
    - *merge
pods:
  - [POST pods, {metadata: *x, spec: {containers: [*c]}}]
  - ["PATCH pods/x?dryRun=All", {spec: {containers: [{name: c, image: !each [web, "web:2"]}]}}, !each [*merge, *strategic]]
  - [PATCH pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [{name: e, image: e, securityContext: {procMount: Other}}]}}, *merge]
  - [PATCH pods/x/status, {status: !each [{nominatedNodeName: A_b}, {observedGeneration: -1}]}, *merge]
  - [POST pods, {metadata: {name: whole}, spec: {resources: &one {requests: {cpu: "1"}}, containers: [{<<: *c, resources: *one}]}}]
  - [PATCH pods/whole/resize, {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}, *strategic]
service-owners:
  - MANAGED
  - [POST services, {metadata: *x, spec: {clusterIP: None, selector: {a: b}}}]
  - [PATCH services/x, {spec: {clusterIPs: null}}, *merge]
