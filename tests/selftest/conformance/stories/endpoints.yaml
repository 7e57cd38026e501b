# EndpointSlices of three endpoints, and Endpoints.
kinds: [EndpointSlice, Endpoints]
words:
  node: "create Node STORY metadata.labels={topology.kubernetes.io/zone: x}"
  svc: "create Service web spec={selector: {app: web}, ports: [{name: a, port: 80}]}"
  begin: node; svc
  edit: patch Service web
  bare: "create Pod p$1 metadata.labels={app: web, seen: a} spec={nodeName: STORY, terminationGracePeriodSeconds: 900, containers: [{name: c, image: c}]}"
  is: 'patch Pod/status p$1 status={phase: Running, podIP: 10.1.0.$1, podIPs: [{ip: 10.1.0.$1}], conditions: [{type: Ready, status: "$2"}]}'
  pod: bare($1) $2; is($1, True)
  port: "spec.containers.0.ports=[{name: $1, containerPort: $2, protocol: $3}]"
  named: spec.ports.0.targetPort=http
  drop: delete Pod p$1 gracePeriodSeconds=0
  full: begin; pod(1); pod(2); pod(3)
  slice: "create EndpointSlice $1 addressType=IPv4 metadata.labels={kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}"
  owned: "metadata.ownerReferences=[{apiVersion: v1, kind: Service, name: web, uid: uid of Service web, controller: true, blockOwnerDeletion: true}]"
  narrow: edit spec.selector.seen=a
  hidden: pod($1, metadata.labels.seen=b)
  reveal: edit spec.selector.seen=null spec.publishNotReadyAddresses=true
  held: metadata.finalizers=[example.com/f]
stories:
  life: begin; bare(1) | is(1, False) | is(1, True) | delete Pod p1 | is(1, False) | patch Pod/status p1 status.phase=Failed
  published: begin spec.publishNotReadyAddresses=true; bare(1); is(1, False) | delete Pod p1
  relabelled: begin; pod(1) | patch Pod p1 metadata.labels.app=other | patch Pod p1 metadata.labels.app=web
  no-selector: begin spec.selector=null; pod(1) | edit spec.selector.app=web | edit spec.selector=null; drop(1)
  external: begin spec.type=ExternalName spec.externalName=example.com; pod(1)
  headless: begin spec.clusterIP=None spec.ports=null; pod(1, spec.hostname=h spec.subdomain=web); pod(2, spec.subdomain=web); pod(3, spec.hostname=h) | drop(1); drop(2); drop(3)
  headless-label: 'begin metadata.labels={service.kubernetes.io/headless: "", kubernetes.io/service-name: other}'
  labels: begin | edit metadata.labels.a=b | pod(1) | edit metadata.labels.a=null
  unnamed-port: begin spec.ports.0.name=null; pod(1)
  named-ports: begin named; pod(1, port(http, 81, TCP)); pod(2, port(http, 82, UDP)); pod(3, port(other, 83, TCP)) | drop(1) | drop(2); drop(3)
  sidecar: "begin named; pod(1, spec.initContainers=[{name: i, image: i, restartPolicy: Always, ports: [{name: http, containerPort: 81}]}]); pod(2, spec.initContainers=[{name: i, image: i, ports: [{name: http, containerPort: 82}]}])"
  packed: "begin spec.ports=[{name: a, port: 80, targetPort: http}, {name: b, port: 53, appProtocol: dns}, {name: c, port: 54}]; pod(1, port(http, 81, TCP)); pod(2, port(http, 82, TCP)) | is(2, False) | drop(2)"
  other-port: {counts: [create EndpointSlice, update EndpointSlice, delete EndpointSlice], rounds: "begin | pod(1) | edit spec.ports=[{port: 81}] | edit metadata.annotations.a=b | drop(1) | edit metadata.annotations.a=c"}
  overflows: {counts: [create EndpointSlice, delete EndpointSlice], rounds: "full | pod(4) | drop(1) | pod(5) | drop(4)"}
  fullest-unchanged: full | pod(4); pod(5) | drop(1); drop(2) | pod(6)
  changed-first: full; narrow | pod(4); is(4, False) | drop(1); hidden(5) | reveal
  fullest-changed: full; narrow | pod(4); pod(5) | drop(1); drop(2); is(3, False); is(4, False); hidden(6) | reveal
  no-room: begin; narrow; pod(1); pod(2); hidden(3); hidden(4) | reveal
  hints: begin spec.trafficDistribution=PreferClose; pod(1) | is(1, False) | is(1, True); edit spec.trafficDistribution=PreferSameNode | edit spec.trafficDistribution=null
  no-zone: create Node STORY; svc spec.trafficDistribution=PreferSameZone; pod(1) | edit spec.trafficDistribution=PreferSameNode
  zone-changes: "begin; pod(1) | patch Node STORY metadata.labels={topology.kubernetes.io/zone: z} | edit metadata.labels.a=b"
  node-late: svc; pod(1); node
  node-missing: svc; pod(1)
  node-missing-published: svc spec.publishNotReadyAddresses=true; pod(1)
  foreign: "begin; pod(1); slice(s); slice(t) metadata.labels={endpointslice.kubernetes.io/managed-by: other}"
  of-another: begin; create Service other spec.clusterIP=None; slice(s) owned metadata.ownerReferences.0.name=other metadata.ownerReferences.0.uid="uid of Service other"
  empty-beside: "begin; pod(1) | slice(s) owned ports=[{name: a, port: 80}] | edit metadata.labels.a=b"
  empty-with-ports: "begin | patch EndpointSlice all ports=[{name: a, port: 80}]"
  slice-leaving: begin; pod(1) | patch EndpointSlice all held; delete EndpointSlice all; edit metadata.labels.a=b
  service-leaving: begin held; pod(1) | delete Service web; delete EndpointSlice all; delete Endpoints web
  service-gone: begin; pod(1) | delete Service web
  own-endpoints: create Endpoints web metadata.annotations.a=b | begin
  endpoints-quiet: {counts: [update Endpoints], rounds: "begin | pod(1) | edit metadata.annotations.a=b"}
  refused: refuse_write EndpointSlice create times=2; refuse_write Endpoints create times=2; begin
  stale: {counts: [create EndpointSlice], rounds: "hold EndpointSlice; begin | release EndpointSlice; pod(1)"}
  foreign-leaving: {counts: [delete EndpointSlice], rounds: "node; slice(s) held; delete EndpointSlice s; svc"}
  over-the-limit: begin; pod(1); pod(2); pod(3); narrow; is(1, False); hidden(4) | reveal
