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
  - &make [POST services, {metadata: *x, spec: *all}]
  - &again [POST services, {metadata: *y, spec: *all}]
  - &count GET configmaps
  - &try PATCH services/x?dryRun=All
  - &policies !each [omit, SingleStack, PreferDualStack, RequireDualStack]
  - &refamilies [*try, {spec: {ipFamilyPolicy: !each [omit, null, SingleStack, PreferDualStack, RequireDualStack], ipFamilies: !each [omit, null, [IPv4], [IPv6], [IPv4, IPv6], [IPv6, IPv4]]}}, *m]
  - &readdress [*try, {spec: {ipFamilyPolicy: !each [omit, SingleStack, PreferDualStack], clusterIP: !each [omit, null, 10.0.0.6], clusterIPs: !each [omit, null, [10.0.0.5], [10.0.0.6], [10.0.0.5, "fd00:10:96::6"]]}}, *m]
  - &retype [*try, {spec: !each [{type: ClusterIP}, {type: NodePort}, {type: LoadBalancer}, {type: LoadBalancer, externalTrafficPolicy: Local}, {type: ExternalName, externalName: a.b}, {clusterIP: None}, {selector: null}, {selector: {a: b}}, {externalIPs: null}, {type: ClusterIP, externalIPs: [192.0.2.7]}]}, *m]
  - &replace ["PUT services/x?dryRun=All", {metadata: *x, spec: {type: !each [ClusterIP, NodePort, LoadBalancer, ExternalName], externalName: a.b, ports: *two, externalTrafficPolicy: !each [omit, Local]}}]

new-families:
  - ["POST services?dryRun=All", {metadata: *x, spec: {<<: *web, ipFamilyPolicy: *policies, ipFamilies: &families !each [omit, [IPv6], [IPv4, IPv6], [IPv6, IPv4], [IPv4, IPv4], [IPv5]], clusterIP: !each [omit, 10.0.0.5]}}]
new-headless:
  - ["POST services?dryRun=All", {metadata: *x, spec: {clusterIP: None, selector: !each [omit, {a: b}], ipFamilyPolicy: *policies, ipFamilies: *families}}]
new-addresses:
  - ["POST services?dryRun=All", {metadata: *x, spec: {<<: *web, ipFamilyPolicy: !each [omit, PreferDualStack], clusterIP: !each [omit, 10.0.0.5], ipFamilies: !each [omit, [IPv4]], clusterIPs: !each [*both, [10.0.0.5, 10.0.0.6], [10.0.0.5, x], [10.0.0.6]]}}]
  - ["POST services?dryRun=All", {metadata: *x, spec: {ipFamilyPolicy: !each [omit, Some], clusterIP: !each [omit, x, 10.9.0.1]}}]
address-limits:
  - [POST services, {metadata: {generateName: s-}, spec: {<<: *web, clusterIP: !each [10.0.0.0, 10.0.0.2, 10.0.0.254, 10.0.0.255, 10.0.1.2, 9.0.0.2, 10.0.0.2, "fd00:10:96::", "fd00:10:96::1", "fd00:10:96::ffff", "fd00:10:96::1:0", "fd00:10:96::1"]}}]
  - *count
port-limits:
  - [POST services, {metadata: {generateName: s-}, spec: {type: NodePort, ports: [{port: 80, nodePort: !each [29999, 30000, 32767, 32768, 30000, -1, 0]}]}}]
address-objects:
  - *make
  - [["GET ipaddresses/", !each [10.0.0.5, "fd00:10:96::5"]]]
  - DELETE services/x
  - GET ipaddresses/10.0.0.5
  - [POST ipaddresses, {metadata: {name: 10.0.0.5}, spec: {parentRef: {resource: pods, name: p}}}]
  - *make
  - DELETE ipaddresses/10.0.0.5
  - WAIT
  - *make
dry-runs:
  - *make
  - ["POST services?dryRun=All", {metadata: !each [*x, *y], spec: !each [*all, {<<: *web, clusterIP: 10.0.0.5}, {type: NodePort, ports: *fixed}, {type: NodePort, ports: *two}, {type: NodePort, ports: [{port: 80, nodePort: 80}]}, {type: LoadBalancer, externalTrafficPolicy: Local, ports: *two}, {<<: *all, selector: {"?": a}}]}]
  - DELETE services/x?dryRun=All
  - *again
  - *count
taken-halfway:
  - *make
  - [POST services, {metadata: *y, spec: {<<: *dual, clusterIP: 10.0.0.6, clusterIPs: [10.0.0.6, "fd00:10:96::5"]}}]
  - *count
  - [POST services, {metadata: *y, spec: {type: NodePort, clusterIP: 10.0.0.6, ports: [{name: a, port: 80, nodePort: 30005}, {name: b, port: 81, nodePort: 30002}]}}]
  - *count
  - [POST services, {metadata: *y, spec: {type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: !each [30003, 80, 30005, 30006], ports: [{port: 80, nodePort: 30005}]}}]
refused-after-taking:
  - [POST services, {metadata: *x, spec: *web}]
  - *make
  - *count
  - [POST services, {metadata: !each [{name: Y_}, {}, {generateName: Y_}, {name: z, labels: {"?": a}}], spec: *all}]
  - *again
shared-ports:
  - [POST services, {metadata: {generateName: s-}, spec: {type: NodePort, ports: &shared !each [
      [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}],
      [{name: a, port: 53, nodePort: 30011}, {name: b, port: 53, protocol: UDP}],
      [{name: a, port: 53}, {name: b, port: 53, protocol: UDP, nodePort: 30012}],
      [{name: a, port: 53, nodePort: 30013}, {name: b, port: 53, protocol: UDP, nodePort: 30013}],
      [{name: a, port: 53, nodePort: 30014}, {name: b, port: 53, protocol: UDP, nodePort: 30015}, {name: c, port: 53, protocol: SCTP}],
      [{name: a, port: 53, nodePort: 30016}, {name: b, port: 54, protocol: UDP, nodePort: 30016}],
      [{name: a, port: 53, nodePort: 30017}, {name: b, port: 54, nodePort: 30017}],
      [{name: d, port: 53}, {name: e, port: 54, nodePort: 30018}]]}}]
  - DELETE services?labelSelector=none
shared-ports-later:
  - [POST services, {metadata: *x, spec: *web}]
  - [PATCH services/x, {spec: {type: NodePort, ports: *shared}}, *m]
  - *count
shared-port-released:
  - &dns [POST services, {metadata: *x, spec: {type: NodePort, ports: [{name: a, port: 53, nodePort: 30013}, {name: b, port: 53, protocol: UDP}]}}]
  - DELETE services/x
  - *dns
no-node-ports:
  - [POST services, {metadata: *x, spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: [{name: a, port: 80, nodePort: 30001}, {name: b, port: 81}, {name: c, port: 80, protocol: UDP}]}}]
  - *retype
  - *replace
  - [PATCH services/x, {spec: !each [{ports: *two}, {allocateLoadBalancerNodePorts: true}, {allocateLoadBalancerNodePorts: false}, {ports: *two}, {type: NodePort}, {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: *two}]}, *m]
single-families: [&single [POST services, {metadata: *x, spec: {<<: *web, clusterIP: 10.0.0.5}}], *refamilies]
single-addresses: [*single, *readdress]
single-types: [*single, *retype, *replace]
dual-families: [&of-two [POST services, {metadata: *x, spec: *dual}], *refamilies]
dual-addresses: [*of-two, *readdress]
preferred-families: [&preferring [POST services, {metadata: *x, spec: {<<: *dual, ipFamilyPolicy: PreferDualStack}}], *refamilies]
headless-families: [&headless [POST services, {metadata: *x, spec: {<<: *web, clusterIP: None}}], *refamilies]
headless-types: [*headless, *retype, *replace, [*try, {spec: {clusterIP: !each [10.0.0.5, null]}}, *m]]
alone-families: [&alone [POST services, {metadata: *x, spec: {ports: *one, clusterIP: None}}], *refamilies]
alone-types: [*alone, *retype, *replace]
external-types: [&external [POST services, {metadata: *x, spec: {ports: *one, type: ExternalName, externalName: a.b}}], *retype, *replace, [*try, {spec: {type: !each [omit, ClusterIP], clusterIP: !each [omit, 10.0.0.5, None], ipFamilyPolicy: !each [omit, PreferDualStack]}}, *m]]
external-ips: [[POST services, {metadata: *x, spec: {<<: *web, externalIPs: [192.0.2.8]}}], *retype, *replace]
node-port-types: [[POST services, {metadata: *x, spec: {type: NodePort, ports: *fixed}}], *retype, *replace]
balancer-types: [*make, *retype, *replace]
left-as-it-was:
  - [POST services, {metadata: *x, spec: {<<: *all, loadBalancerClass: e.com/a}}]
  - [PATCH services/x/status, {status: {loadBalancer: {ingress: [{hostname: a.b}]}}}, *m]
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
  - [PATCH services/x, {spec: !each [{}, {externalTrafficPolicy: Cluster}, {type: NodePort}, {ports: [{name: a, port: 80}]}, {type: ClusterIP}, {ipFamilyPolicy: SingleStack}, *away]}, *m]
  - *again
  - [PATCH services/x, {spec: !each [{type: ClusterIP}, {ipFamilyPolicy: PreferDualStack}, {type: NodePort}, {ports: *two}, {type: LoadBalancer}, {externalTrafficPolicy: Local}, *away]}, *m]
  - *count
refused-updates:
  - *again
  - [POST services, {metadata: *x, spec: {<<: *web, clusterIP: 10.0.0.6}}]
  - [PATCH services/x, {spec: {ipFamilyPolicy: RequireDualStack, clusterIPs: [10.0.0.6, "fd00:10:96::5"]}}, *m]
  - *count
  - [PATCH services/x, {spec: {ipFamilyPolicy: RequireDualStack, type: NodePort, ports: *fixed}}, *m]
  - *count
  - [PATCH services/x, {spec: {ipFamilyPolicy: RequireDualStack, type: NodePort, selector: {"?": a}}}, *m]
  - *count
  - [PATCH services/x, {spec: {clusterIP: 10.0.0.7}}, *m]
  - *count
  - [PATCH services/x, {spec: {type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30003}}, *m]
  - *count
  - [PUT services/x, {metadata: !each [{name: x, uid: other}, {name: x, resourceVersion: "99999"}], spec: {<<: *web, type: NodePort}}]
  - *count
refused-and-not-taken:
  - *again
  - [POST services, {metadata: *x, spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: *one}}]
  - [PATCH services/x, {spec: !each [{healthCheckNodePort: 30003}, {type: ClusterIP, ports: *fixed}]}, *m]
  - [POST services, {metadata: {name: z}, spec: !each [{ports: *fixed}, {<<: *away, clusterIP: 10.0.0.5}, {type: NodePort, ports: [{name: a, port: 80}, {name: b, port: 80}]}]}]
  - ["POST services?dryRun=All", {metadata: {name: z}, spec: {type: NodePort, ports: [{name: a, port: 80, nodePort: !each [30009, -1]}, {name: b, port: 81, protocol: UDP, nodePort: !each [30009, omit]}]}}]
  - *count
ports-never-taken:
  - &idle [POST services, {metadata: *x, spec: {<<: *away, ports: *fixed}}]
  - [PATCH services/x, {spec: !each [{}, {type: ClusterIP}, {type: NodePort}]}, *m]
  - DELETE services/x
  - *count
  - *idle
  - DELETE services/x
  - *count
released: [*make, [PATCH services/x, {spec: *away}, *m], *again]
never-taken:
  - *headless
  - [PATCH services/x, {spec: {clusterIP: 10.0.0.5}}, *m]
  - *count
typed-services:
  - *single
  - [POST limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - WAIT
  - TYPED
  - [POST services, {metadata: *y, spec: {<<: *web, clusterIP: !each [10.0.0.5, 10.0.0.6]}}]
  - [POST pods, {metadata: *x, spec: {containers: [{name: c, image: i}]}}]
held-by-a-finalizer:
  - [POST services, {metadata: {name: x, finalizers: [e.com/f]}, spec: *all}]
  - DELETE services/x
  - *again
  - [!each [*try, PATCH services/x], {metadata: {finalizers: null}}, *m]
  - *again
  - DELETE services
  - *make
made-by-update:
  - [!each ["PUT services/x?dryRun=All", PUT services/x], {metadata: {name: x, uid: !each [other, omit]}, spec: *all}]
  - *count
  - [PATCH services/none, {}, *m]
raced-creation: [HOLD NAMESPACE/x, *make, *again, [POST services, {metadata: *x, spec: *web}], RELEASE, *again]
raced-address: [HOLD ipaddresses/, *single, [POST services, {metadata: *y, spec: {<<: *web, clusterIP: 10.0.0.5}}], RELEASE, *count]
raced-other-address: [HOLD ipaddresses/, *single, &other [POST services, {metadata: *y, spec: {<<: *web, clusterIP: 10.0.0.6}}], RELEASE, HOLD ipaddresses/, DELETE services/x, DELETE services/y, RELEASE, *single, *other]
raced-update:
  - *single
  - HOLD NAMESPACE/x
  - [PATCH services/x, {spec: {type: NodePort, ports: *two}}, *m]
  - [PATCH services/x, {metadata: {labels: {a: b}}}, *m]
  - RELEASE
  - HOLD NAMESPACE/x
  - [EDIT services/x, {spec: {selector: {a: b}}}]
  - DELETE services/x
  - RELEASE
all-addresses:
  - [POST services, {metadata: {generateName: !each [a, b, c, d, e, f, g, h, i, j, k, l, m, o, p, q]}, spec: {ports: [{port: !each [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]}]}}]
