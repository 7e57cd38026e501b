# Paths, options, selectors, lists and watches. They need an etcd of 3.5.13 or later.

parts:
  - &x {name: x}
  - &m merge-patch+json
  - &c [{name: c, image: "i:1"}]
  - &map [create configmaps, {metadata: *x}]
  - &four !each [{name: a, labels: {app: web, size: "1"}}, {name: b, labels: {app: db, size: "3"}}, {name: c, labels: {app: ""}}, {name: d}]
  - &maps [create configmaps, {metadata: *four}]
  - &events [create events, {metadata: *four, involvedObject: {namespace: NAMESPACE}}]
  - &version {name: v1, served: true, storage: true, selectableFields: [{jsonPath: .spec.flag}], schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {flag: {type: string}}}}}}}
  - &kind {group: NAMESPACE.e.com, scope: Namespaced, names: {plural: ships, kind: Ship}, versions: [*version]}
  - &define [create customresourcedefinitions, {metadata: {name: ships.NAMESPACE.e.com}, spec: *kind}]
  - &ships /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships
  - &ship {apiVersion: NAMESPACE.e.com/v1, kind: Ship, metadata: *x}

paths:
  - *map
  - [create pods, {metadata: *x, spec: {containers: *c}}]
  - [["get ", !each [configmaps/x/, configmaps/x/status, configmaps/x/scale, pods/x/status, pods/x/status/more, pods/x/binding, pods/x/eviction, pods/none/status, nothing, nothing/x/status, /api/v1/configmaps/x, /api/v1/namespaces/NAMESPACE/nodes,
      namespaces/NAMESPACE/status, namespaces/NAMESPACE/finalize, nodes/none/status, nodes/none/pods, /apis/apps/v1/daemonsets, /api/v1/limitranges, /apis/apps/v1/pods, /api/v1/namespaces/none/pods, bindings, configmaps/bindings]]]
  - [[!each ["create ", "update ", "delete "], !each [/api/v1/configmaps, pods/x/status]], {}]
  - [!each [create configmaps/x, update configmaps, patch configmaps, delete namespaces, delete nodes], {}]
  - [!each [update configmaps/x, patch configmaps/x, "delete configmaps/none"], {metadata: *x}, !each [xml, "json; charset=utf-8", *m, apply-patch+yaml]]
  - [!each [get configmaps/x, delete configmaps/none], null, xml]
  - [["get configmaps?", !each [watch=false, watch=0, watch=FALSE, dryRun=No]]]
  - ["update configmaps/x?watch=true", {metadata: *x}]
  - ["create configmaps?watch=true", {metadata: *x}]
no-paths:
  - get /other?watch=true
  - [["get ", !each [/other/v1/pods, /other/apps/v1/deployments, /apis/policy/v1beta1/poddisruptionbudgets, /apis/none.e.com/v1/ships, /api/v2/pods]]]
write-options:
  - *map
  - [["update configmaps/x?", &options !each ["fieldManager=<a*128>", "fieldManager=<a*129>", "fieldManager=<ä*65>", "fieldManager=a\tb", dryRun=, dryRun=No, force=true, "fieldValidation=No&dryRun=No"]], {metadata: *x}]
  - [["patch configmaps/x?", *options], {}, *m]
  - [["create configmaps?", *options], {metadata: *x}]
  - [update configmaps/x, {metadata: {name: x, resourceVersion: &versions !each ["", "-1", "٣", "<1*19>", "<1*20>", "18446744073709551615", "18446744073709551616"]}}]
delete-options:
  - *map
  - [delete configmaps/none, !each [[], {kind: !each [Pod, DeleteOptions]}, {gracePeriodSeconds: !each [a, 1.5, true]}, {preconditions: !each [1, null, {uid: 1}]}, {dryRun: !each [[], [All, All], [a, b], All]}, {orphanDependents: 1},
      {orphanDependents: !each [omit, false], propagationPolicy: !each ["", Orphan, Other], dryRun: !each [omit, [a]]}]]
  - [["delete configmaps/x?dryRun=All&", !each [orphanDependents=true, orphanDependents=0, propagationPolicy=Foreground, gracePeriodSeconds=, gracePeriodSeconds=a, uid=other, resourceVersion=99999]]]
  - delete configmaps/x?dryRun=No
  - ["delete configmaps/x?dryRun=All", {}]
  - get configmaps
list-options:
  - *maps
  - AS a
  - [["get configmaps?", !each [limit=, timeoutSeconds=], !each ["", a, "-1", "0", "+9", "٣", "9223372036854775807", "9223372036854775808"]]]
  - [["get configmaps?resourceVersion=", !each ["", "0", <a.rv>, new], "&resourceVersionMatch=", !each ["", Exact, NotOlderThan, Other], !each ["", "&continue=x"]]]
  - get configmaps?sendInitialEvents=false
labels:
  - *maps
  - [["get configmaps?labelSelector=", !each [" ", app, "!app", "! app", app=, app=web, "app == web", "app!=web", "app in (web, db)", "app notin (web)", "app in ()", "app in (web,)", "app in(web),size", "app,!size", size>1, size<3, size>-1, size>a, app>1,
      "app in (?,web)", "app in (web,~)", "?>1", "?=a", "app=?", "?", "app,", ",app", "app in web", "!app=web", "app=a=b", "a b", "app in (web", "in", "size>"]]]
fields:
  - *maps
  - [["get configmaps?fieldSelector=", !each [metadata.name=a, metadata.name==a, "metadata.name!=a", "metadata.name!=a,metadata.name!=b", "metadata.name=a,", metadata.name=, metadata.name, metadata.name=a=b, 'metadata.name=a\=b', 'metadata.name=a\,b', 'metadata.name=\a',
      metadata.namespace=NAMESPACE, metadata.namespace=other, data.k=a, "=a", "metadata.name=a&limit=1", "metadata.name!=a&limit=1", "metadata.namespace=NAMESPACE&limit=1"]]]
fields-of-kinds:
  - [create pods, !each [{metadata: {name: a}, spec: {containers: *c}}, {metadata: {name: b}, spec: {containers: *c, hostNetwork: true, nodeName: n1, restartPolicy: Never}}]]
  - [["get pods?fieldSelector=", !each [spec.nodeName=, spec.nodeName=n1, spec.hostNetwork=true, spec.hostNetwork=false, spec.restartPolicy=Always, spec.schedulerName=default-scheduler, status.phase=Pending, status.podIP=, spec.host=n1, spec.hostname=]]]
  - [create nodes, !each [{metadata: {name: a}}, {metadata: {name: b}, spec: {unschedulable: true}}]]
  - [["get nodes?fieldSelector=", !each [spec.unschedulable=false, spec.unschedulable=true, metadata.namespace=, "metadata.name=a&limit=1"]]]
  - [create jobs, {metadata: *x, spec: {template: {spec: {restartPolicy: Never, containers: *c}}}}]
  - [["get jobs?fieldSelector=status.successful=", !each [0, 1]]]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE, name: p}, reason: "a,b", source: {component: s}, reportingComponent: r}]
  - [["get ", !each [events, /apis/events.k8s.io/v1/namespaces/NAMESPACE/events], "?fieldSelector=", !each [source=s, 'reason=a\,b', involvedObject.name=p, regarding.name=p, reportingController=r]]]
pages:
  - *maps
  - [["get configmaps?limit=", !each [3, 4, 5, "1&labelSelector=app=db", "2&labelSelector=size", "1&labelSelector=!app", "1&resourceVersion=0", 1]]]
  - AS a
  - delete configmaps/b
  - settle
  - [["get configmaps?continue=<a.continue>", !each ["", "&limit=2", "&limit=3", "&resourceVersion=0", "&resourceVersion=<a.rv>", "&labelSelector=app&limit=1"]]]
  - [["get configmaps?resourceVersion=<a.rv>", !each ["", "&limit=2"], "&resourceVersionMatch=", !each ["", Exact, NotOlderThan]]]
  - get configmaps?resourceVersion=0&labelSelector=size
everywhere:
  - [create namespaces, {metadata: {name: NAMESPACE-2}}]
  - [["OPEN ", &where !each [resourcequotas, /api/v1/resourcequotas]]]
  - [!each [create resourcequotas, create /api/v1/namespaces/NAMESPACE-2/resourcequotas], {metadata: {name: !each [a, b]}}]
  - settle
  - [["get ", *where, !each ["", "?resourceVersion=0", "?fieldSelector=metadata.name=a&limit=1"]]]
  - [!each [delete resourcequotas, delete /api/v1/namespaces/NAMESPACE-2/resourcequotas]]
versions:
  - TYPED
  - *map
  - AS a
  - *maps
  - AS b
  - settle
  - [["get configmaps", !each ["", /x, /none], "?resourceVersion=", !each ["0", <a.rv>, <b.rv>]]]
  - get configmaps/x?resourceVersion=new
  - [["get configmaps", !each ["", /x], "?resourceVersion=99999"]]
  - [["get configmaps?resourceVersionMatch=Exact&resourceVersion=", !each [<a.rv>, <b.rv>, 99999]]]
lagging-lists:
  - hold caches
  - *map
  - [["get configmaps", !each ["?resourceVersion=0", ""]]]
  - release caches
watches:
  - *map
  - AS a
  - *maps
  - settle
  - [["OPEN configmaps?", !each ["", resourceVersion=0, resourceVersion=<a.rv>, labelSelector=app=web, fieldSelector=metadata.name=a, allowWatchBookmarks=true, resourceVersion=99999]]]
  - [["OPEN configmaps?resourceVersionMatch=NotOlderThan&sendInitialEvents=", !each ["true", "false"], !each ["", "&allowWatchBookmarks=true"], !each ["", "&resourceVersion=<a.rv>"]]]
  - settle
  - [patch configmaps/a, !each [{data: {k: a}}, {metadata: {labels: null}}, {data: {k: b}}, {metadata: {labels: {app: web}, finalizers: [e.com/f]}}], *m]
  - [create secrets, {metadata: *x}]
  - delete configmaps
  - [patch configmaps/a, {metadata: {finalizers: null, labels: null}}, *m]
informers:
  - *map
  - AS a
  - [create nodes, {metadata: {name: !each [n1, n2]}}]
  - [create pods, !each [{metadata: {name: a}, spec: {containers: *c}}, {metadata: {name: b}, spec: {containers: *c, nodeName: n2}}]]
  - [create pods/a/binding, {metadata: {name: a}, target: {name: n1}}]
  - delete configmaps/x
  - [patch pods/b, {metadata: {labels: {a: b}}}, *m]
  - AS b
  - TYPED
  - [["watch ", !each ["pods?", "configmaps?", "secrets?", "pods?fieldSelector=spec.nodeName=n1", "nodes?fieldSelector=metadata.name=n1", "nodes?fieldSelector=metadata.name=n3"], !each ["", "&resourceVersion=<a.rv>", "&resourceVersion=<b.rv>"]]]
watch-options:
  - *map
  - AS a
  - [["watch configmaps?resourceVersion=<a.rv>&resourceVersionMatch=", !each ["", Exact, NotOlderThan], !each ["", "&sendInitialEvents=true"], !each ["", "&continue=x"]]]
  - [["watch ", !each [nothing, "configmaps?resourceVersion=new", "configmaps?labelSelector=?", "configmaps?limit=a"]]]
  - OPEN configmaps?resourceVersion=99999&resourceVersionMatch=NotOlderThan&sendInitialEvents=true
  - get configmaps/x?watch=true
watches-of-ships:
  - *map
  - AS a
  - *define
  - OTHERS
  - [["create ", *ships], {<<: *ship, spec: {flag: nl}}]
  - AS b
  - [["OPEN ", *ships, !each ["", "?resourceVersion=<a.rv>", "?fieldSelector=spec.flag=de"]]]
  - OPEN configmaps?resourceVersion=<a.rv>
  - [patch customresourcedefinitions/ships.NAMESPACE.e.com, {metadata: {labels: {a: b}}}, *m]
  - [["patch ", *ships, /x], {spec: {flag: de}}, *m]
  - [["watch ", *ships, "?resourceVersion=<b.rv>"]]
  - [["get ", *ships, "?fieldSelector=spec.", !each [flag=de, flag=nl, other=a]]]
unconverted:
  - [create customresourcedefinitions, {metadata: {name: ships.NAMESPACE.e.com}, spec: {<<: *kind, versions: [*version, {<<: *version, name: v2, storage: false}],
      conversion: &nobody {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: NO_SERVER}}}}}]
  - OTHERS
  - [["get ", *ships, /x]]
  - jump 1
  - &in-both [["OPEN /apis/NAMESPACE.e.com/", !each [v1, v2], /namespaces/NAMESPACE/ships]]
  - [["create ", *ships], *ship]
  - jump 2
  - *in-both
  - [["delete ", *ships, /x]]
never-converted:
  - [create customresourcedefinitions, {metadata: {name: ships.NAMESPACE.e.com}, spec: {<<: *kind, versions: [*version, {<<: *version, name: v2, storage: false}]}}]
  - OTHERS
  - [["create ", *ships], *ship]
  - [patch customresourcedefinitions/ships.NAMESPACE.e.com, {spec: {conversion: *nobody}}, *m]
  - OTHERS
  - [["get /apis/NAMESPACE.e.com/", !each [v1, v2], /namespaces/NAMESPACE/ships/x]]
  - jump 1
  - *in-both
  - [["delete ", *ships, /x]]
compacted:  # Events are read from etcd itself
  - TYPED
  - *events
  - get events?limit=1
  - AS a
  - [["delete events/", !each [a, b]]]
  - get events
  - AS b
  - compact
  - [["get events?resourceVersionMatch=Exact&resourceVersion=", !each [<a.rv>, <b.rv>, 99999]]]
  - get events?continue=<a.continue>
  - get events?continue=<last.continue>
  - [["OPEN events?resourceVersion=", !each [<a.rv>, <b.rv>]]]
  - delete events/c
  - [["watch events?resourceVersion=", !each [<a.rv>, <b.rv>]]]
