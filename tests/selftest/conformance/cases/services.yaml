# Addresses and node ports of Services. A resourceVersion shows how often something was taken or
# given back, and a second Service that asks for the same shows whether it is free.

parts:
  - &x {name: x}
  - &y {name: "y"}
  - &m merge-patch+json
  - &one [{port: 80}]
  - &two [{name: a, port: 80}, {name: b, port: 81}]
  - &fixed [{name: a, port: 80, nodePort: 30001}, {name: b, port: 81, nodePort: 30002}]
  - &web {selector: {app: web}, ports: *one}
  - &both [10.0.0.5, "fd00:10:96::5"]
  - &dual {<<: *web, ipFamilyPolicy: RequireDualStack, clusterIP: 10.0.0.5, clusterIPs: *both}
  - &all {<<: *dual, type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30003, ports: *fixed}
  - &make [create services, {metadata: *x, spec: *all}]
  - &again [create services, {metadata: *y, spec: *all}]
  - &count get configmaps
  - &try patch services/x?dryRun=All
  - &policies !each [omit, SingleStack, PreferDualStack, RequireDualStack]
  - &refamilies [*try, {spec: {ipFamilyPolicy: !each [omit, null, SingleStack, PreferDualStack, RequireDualStack], ipFamilies: !each [omit, null, [IPv4], [IPv6], [IPv4, IPv6], [IPv6, IPv4]]}}, *m]
  - &readdress [*try, {spec: {ipFamilyPolicy: !each [omit, SingleStack, PreferDualStack], clusterIP: !each [omit, null, 10.0.0.6], clusterIPs: !each [omit, null, [10.0.0.5], [10.0.0.6], [10.0.0.5, "fd00:10:96::6"]]}}, *m]
  - &retype [*try, {spec: !each [{type: ClusterIP}, {type: NodePort}, {type: LoadBalancer}, {type: LoadBalancer, externalTrafficPolicy: Local}, {type: ExternalName, externalName: a.b}, {clusterIP: None}, {selector: null}, {selector: {a: b}}, {externalIPs: null}, {type: ClusterIP, externalIPs: [192.0.2.7]}]}, *m]
  - &replace ["update services/x?dryRun=All", {metadata: *x, spec: {type: !each [ClusterIP, NodePort, LoadBalancer, ExternalName], externalName: a.b, ports: *two, externalTrafficPolicy: !each [omit, Local]}}]

new-families:
  - ["create services?dryRun=All", {metadata: *x, spec: {<<: *web, ipFamilyPolicy: *policies, ipFamilies: &families !each [omit, [IPv6], [IPv4, IPv6], [IPv6, IPv4], [IPv4, IPv4], [IPv5]], clusterIP: !each [omit, 10.0.0.5]}}]
new-headless:
  - ["create services?dryRun=All", {metadata: *x, spec: {clusterIP: None, selector: !each [omit, {a: b}], ipFamilyPolicy: *policies, ipFamilies: *families}}]
new-addresses:
  - ["create services?dryRun=All", {metadata: *x, spec: {<<: *web, ipFamilyPolicy: !each [omit, PreferDualStack], clusterIP: !each [omit, 10.0.0.5], ipFamilies: !each [omit, [IPv4]], clusterIPs: !each [*both, [10.0.0.5, 10.0.0.6], [10.0.0.5, x], [10.0.0.6]]}}]
  - ["create services?dryRun=All", {metadata: *x, spec: {ipFamilyPolicy: !each [omit, Some], clusterIP: !each [omit, x, 10.9.0.1]}}]
address-limits:
  - [create services, {metadata: {generateName: s-}, spec: {<<: *web, clusterIP: !each [10.0.0.0, 10.0.0.2, 10.0.0.254, 10.0.0.255, 10.0.1.2, 9.0.0.2, 10.0.0.2, "fd00:10:96::", "fd00:10:96::1", "fd00:10:96::ffff", "fd00:10:96::1:0", "fd00:10:96::1"]}}]
  - *count
port-limits:
  - [create services, {metadata: {generateName: s-}, spec: {type: NodePort, ports: [{port: 80, nodePort: !each [29999, 30000, 32767, 32768, 30000, -1, 0]}]}}]
address-objects:
  - *make
  - [["get ipaddresses/", !each [10.0.0.5, "fd00:10:96::5"]]]
  - delete services/x
  - get ipaddresses/10.0.0.5
  - [create ipaddresses, {metadata: {name: 10.0.0.5}, spec: {parentRef: {resource: pods, name: p}}}]
  - *make
  - delete ipaddresses/10.0.0.5
  - settle
  - *make
dry-runs:
  - *make
  - ["create services?dryRun=All", {metadata: !each [*x, *y], spec: !each [*all, {<<: *web, clusterIP: 10.0.0.5}, {type: NodePort, ports: *fixed}, {type: NodePort, ports: *two}, {type: NodePort, ports: [{port: 80, nodePort: 80}]}, {type: LoadBalancer, externalTrafficPolicy: Local, ports: *two}, {<<: *all, selector: {"?": a}}]}]
  - delete services/x?dryRun=All
  - *again
  - *count
taken-halfway:
  - *make
  - [create services, {metadata: *y, spec: {<<: *dual, clusterIP: 10.0.0.6, clusterIPs: [10.0.0.6, "fd00:10:96::5"]}}]
  - *count
  - [create services, {metadata: *y, spec: {type: NodePort, clusterIP: 10.0.0.6, ports: [{name: a, port: 80, nodePort: 30005}, {name: b, port: 81, nodePort: 30002}]}}]
  - *count
  - [create services, {metadata: *y, spec: {type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: !each [30003, 80, 30005, 30006], ports: [{port: 80, nodePort: 30005}]}}]
refused-after-taking:
  - [create services, {metadata: *x, spec: *web}]
  - *make
  - *count
  - [create services, {metadata: !each [{name: Y_}, {}, {generateName: Y_}, {name: z, labels: {"?": a}}], spec: *all}]
  - *again
shared-ports:
  - [create services, {metadata: {generateName: s-}, spec: {type: NodePort, ports: &shared !each [
      [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}],
      [{name: a, port: 53, nodePort: 30011}, {name: b, port: 53, protocol: UDP}],
      [{name: a, port: 53}, {name: b, port: 53, protocol: UDP, nodePort: 30012}],
      [{name: a, port: 53, nodePort: 30013}, {name: b, port: 53, protocol: UDP, nodePort: 30013}],
      [{name: a, port: 53, nodePort: 30014}, {name: b, port: 53, protocol: UDP, nodePort: 30015}, {name: c, port: 53, protocol: SCTP}],
      [{name: a, port: 53, nodePort: 30016}, {name: b, port: 54, protocol: UDP, nodePort: 30016}],
      [{name: a, port: 53, nodePort: 30017}, {name: b, port: 54, nodePort: 30017}],
      [{name: d, port: 53}, {name: e, port: 54, nodePort: 30018}]]}}]
  - delete services?labelSelector=none
shared-ports-later:
  - [create services, {metadata: *x, spec: *web}]
  - [patch services/x, {spec: {type: NodePort, ports: *shared}}, *m]
  - *count
shared-port-released:
  - &dns [create services, {metadata: *x, spec: {type: NodePort, ports: [{name: a, port: 53, nodePort: 30013}, {name: b, port: 53, protocol: UDP}]}}]
  - delete services/x
  - *dns
no-node-ports:
  - [create services, {metadata: *x, spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: [{name: a, port: 80, nodePort: 30001}, {name: b, port: 81}, {name: c, port: 80, protocol: UDP}]}}]
  - *retype
  - *replace
  - [patch services/x, {spec: !each [{ports: *two}, {allocateLoadBalancerNodePorts: true}, {allocateLoadBalancerNodePorts: false}, {ports: *two}, {type: NodePort}, {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: *two}]}, *m]
single-families: [&single [create services, {metadata: *x, spec: {<<: *web, clusterIP: 10.0.0.5}}], *refamilies]
single-addresses: [*single, *readdress]
single-types: [*single, *retype, *replace]
dual-families: [&of-two [create services, {metadata: *x, spec: *dual}], *refamilies]
dual-addresses: [*of-two, *readdress]
preferred-families: [&preferring [create services, {metadata: *x, spec: {<<: *dual, ipFamilyPolicy: PreferDualStack}}], *refamilies]
headless-families: [&headless [create services, {metadata: *x, spec: {<<: *web, clusterIP: None}}], *refamilies]
headless-types: [*headless, *retype, *replace, [*try, {spec: {clusterIP: !each [10.0.0.5, null]}}, *m]]
alone-families: [&alone [create services, {metadata: *x, spec: {ports: *one, clusterIP: None}}], *refamilies]
alone-types: [*alone, *retype, *replace]
external-types: [&external [create services, {metadata: *x, spec: {ports: *one, type: ExternalName, externalName: a.b}}], *retype, *replace, [*try, {spec: {type: !each [omit, ClusterIP], clusterIP: !each [omit, 10.0.0.5, None], ipFamilyPolicy: !each [omit, PreferDualStack]}}, *m]]
external-ips: [[create services, {metadata: *x, spec: {<<: *web, externalIPs: [192.0.2.8]}}], *retype, *replace]
node-port-types: [[create services, {metadata: *x, spec: {type: NodePort, ports: *fixed}}], *retype, *replace]
balancer-types: [*make, *retype, *replace]
left-as-it-was:
  - [create services, {metadata: *x, spec: {<<: *all, loadBalancerClass: e.com/a}}]
  - [patch services/x/status, {status: {loadBalancer: {ingress: [{hostname: a.b}]}}}, *m]
  - - *try
    - spec: !each
        - {type: &types !each [ClusterIP, NodePort, LoadBalancer], loadBalancerClass: !each [omit, e.com/b]}
        - {type: *types, allocateLoadBalancerNodePorts: false}
        - {type: *types, externalTrafficPolicy: Cluster}
        - {type: *types, healthCheckNodePort: !each [30009, null]}
        - {type: *types, ports: !each [[{port: 80, nodePort: 30002}], [{port: 80, nodePort: 30009}], [{name: a, port: 80}, {name: b, port: 81, nodePort: 30001}]]}
        - {<<: &away {type: ExternalName, externalName: a.b}, clusterIP: !each [omit, null, 10.0.0.6], clusterIPs: !each [omit, null, [10.0.0.5]]}
        - {<<: *away, ipFamilies: [IPv4]}
        - {<<: *away, ipFamilyPolicy: SingleStack}
        - {<<: *away, internalTrafficPolicy: Local}
    - *m
down-and-up:
  - *make
  - [patch services/x, {spec: !each [{}, {externalTrafficPolicy: Cluster}, {type: NodePort}, {ports: [{name: a, port: 80}]}, {type: ClusterIP}, {ipFamilyPolicy: SingleStack}, *away]}, *m]
  - *again
  - [patch services/x, {spec: !each [{type: ClusterIP}, {ipFamilyPolicy: PreferDualStack}, {type: NodePort}, {ports: *two}, {type: LoadBalancer}, {externalTrafficPolicy: Local}, *away]}, *m]
  - *count
refused-updates:
  - *again
  - [create services, {metadata: *x, spec: {<<: *web, clusterIP: 10.0.0.6}}]
  - [patch services/x, {spec: {ipFamilyPolicy: RequireDualStack, clusterIPs: [10.0.0.6, "fd00:10:96::5"]}}, *m]
  - *count
  - [patch services/x, {spec: {ipFamilyPolicy: RequireDualStack, type: NodePort, ports: *fixed}}, *m]
  - *count
  - [patch services/x, {spec: {ipFamilyPolicy: RequireDualStack, type: NodePort, selector: {"?": a}}}, *m]
  - *count
  - [patch services/x, {spec: {clusterIP: 10.0.0.7}}, *m]
  - *count
  - [patch services/x, {spec: {type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30003}}, *m]
  - *count
  - [update services/x, {metadata: !each [{name: x, uid: other}, {name: x, resourceVersion: "99999"}], spec: {<<: *web, type: NodePort}}]
  - *count
refused-and-not-taken:
  - *again
  - [create services, {metadata: *x, spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: *one}}]
  - [patch services/x, {spec: !each [{healthCheckNodePort: 30003}, {type: ClusterIP, ports: *fixed}]}, *m]
  - [create services, {metadata: {name: z}, spec: !each [{ports: *fixed}, {<<: *away, clusterIP: 10.0.0.5}, {type: NodePort, ports: [{name: a, port: 80}, {name: b, port: 80}]}]}]
  - ["create services?dryRun=All", {metadata: {name: z}, spec: {type: NodePort, ports: [{name: a, port: 80, nodePort: !each [30009, -1]}, {name: b, port: 81, protocol: UDP, nodePort: !each [30009, omit]}]}}]
  - *count
ports-never-taken:
  - &idle [create services, {metadata: *x, spec: {<<: *away, ports: *fixed}}]
  - [patch services/x, {spec: !each [{}, {type: ClusterIP}, {type: NodePort}]}, *m]
  - delete services/x
  - *count
  - *idle
  - delete services/x
  - *count
released: [*make, [patch services/x, {spec: *away}, *m], *again]
never-taken:
  - *headless
  - [patch services/x, {spec: {clusterIP: 10.0.0.5}}, *m]
  - *count
typed-services:
  - *single
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - settle
  - TYPED
  - [create services, {metadata: *y, spec: {<<: *web, clusterIP: !each [10.0.0.5, 10.0.0.6]}}]
  - [create pods, {metadata: *x, spec: {containers: [{name: c, image: i}]}}]
held-by-a-finalizer:
  - [create services, {metadata: {name: x, finalizers: [e.com/f]}, spec: *all}]
  - delete services/x
  - *again
  - [!each [*try, patch services/x], {metadata: {finalizers: null}}, *m]
  - *again
  - delete services
  - *make
made-by-update:
  - [!each ["update services/x?dryRun=All", update services/x], {metadata: {name: x, uid: !each [other, omit]}, spec: *all}]
  - *count
  - [patch services/none, {}, *m]
raced-creation: [suspend_handler NAMESPACE/x, *make, *again, [create services, {metadata: *x, spec: *web}], release, *again]
raced-address: [suspend_handler ipaddresses/, *single, [create services, {metadata: *y, spec: {<<: *web, clusterIP: 10.0.0.5}}], release, *count]
raced-other-address: [suspend_handler ipaddresses/, *single, &other [create services, {metadata: *y, spec: {<<: *web, clusterIP: 10.0.0.6}}], release, suspend_handler ipaddresses/, delete services/x, delete services/y, release, *single, *other]
raced-update:
  - *single
  - suspend_handler NAMESPACE/x
  - [patch services/x, {spec: {type: NodePort, ports: *two}}, *m]
  - [patch services/x, {metadata: {labels: {a: b}}}, *m]
  - release
  - suspend_handler NAMESPACE/x
  - [edit services/x, {spec: {selector: {a: b}}}]
  - delete services/x
  - release
all-addresses:
  - [create services, {metadata: {generateName: !each [a, b, c, d, e, f, g, h, i, j, k, l, m, o, p, q]}, spec: {ports: [{port: !each [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]}]}}]
