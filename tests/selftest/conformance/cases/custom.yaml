# Definitions from their creation to their end, and what they make of their objects.

parts:
  - &apply apply-patch+yaml
  - &merge merge-patch+json
  - &x {name: x}
  - &define create customresourcedefinitions
  - &redefine patch customresourcedefinitions/ships.NAMESPACE.io
  - &look get customresourcedefinitions/ships.NAMESPACE.io
  - &undefine delete customresourcedefinitions/ships.NAMESPACE.io
  - &named {name: ships.NAMESPACE.io}
  - &any {type: object, x-kubernetes-preserve-unknown-fields: true}
  - &v1 {name: v1, served: true, storage: true, schema: {openAPIV3Schema: *any}}
  - &v2 {<<: *v1, name: v2, storage: false}
  - &ships {group: NAMESPACE.io, scope: Namespaced, names: {plural: ships, kind: Ship}, versions: [*v1]}
  - &plain [*define, {metadata: *named, spec: *ships}]
  - &in1 " /apis/NAMESPACE.io/v1/namespaces/NAMESPACE/ships"
  - &in2 " /apis/NAMESPACE.io/v2/namespaces/NAMESPACE/ships"
  - &ship {apiVersion: NAMESPACE.io/v1, kind: Ship, metadata: *x}
  - &ship2 {<<: *ship, apiVersion: NAMESPACE.io/v2}
  - &int {type: integer}
  - &text {type: string}
  - &touch [*redefine, &label {metadata: {labels: {a: b}}}, *merge]  # a new one is written 3 to 5 times
  - &free {metadata: {finalizers: null}}
  - &by-a [patch, *in1, "/x?fieldManager=a"]
  - &try-a [patch, *in1, "/x?fieldManager=a&dryRun=All"]
  - &try-b [patch, *in1, "/x?fieldManager=b&dryRun=All"]

definition-changes:
  - ["create customresourcedefinitions?dryRun=All", {metadata: *named, spec: *ships}]
  - [*define, {metadata: *named, spec: {<<: *ships, names: {plural: ships, kind: Ship, shortNames: [sh], categories: [all]}, versions: [*v2, *v1]}}]
  - OTHERS
  - *touch
  - [*redefine, {spec: {versions: [{<<: *v1, storage: false}, {<<: *v2, storage: true}]}}, *merge]
  - [*redefine, {spec: {versions: [{<<: *v2, storage: true}]}}, *merge]
  - [*redefine, {spec: {names: {shortNames: null}}}, *merge]
  - OTHERS
  - *look
definition-ends:
  - *undefine
  - *plain
  - OTHERS
  - [*by-a, *ship, *apply]
  - AS ship
  - *touch
  - [[*undefine, "?dryRun=All"]]
  - [*undefine, {preconditions: !each [{uid: other}, {resourceVersion: <ship.rv>}]}]
  - [[get, *in1, /x]]
  - *undefine
  - jump 1
  - OTHERS
  - *look
  - [[get, *in1]]
  - *plain
  - OTHERS
  - [[get, *in1, /x]]
definition-waits-for-objects:
  - *plain
  - OTHERS
  - [*define, {metadata: {name: boats.NAMESPACE.io}, spec: {<<: *ships, names: {plural: boats, kind: Boat}}}]
  - OTHERS
  - [[create, *in1], {<<: *ship, metadata: {name: w, finalizers: [e.io/a]}}]
  - [[delete, *in1, /w]]
  - [[patch, *in1, /w], *free, *merge]
  - [[create, *in1], {<<: *ship, metadata: {name: !each [x, z], finalizers: [e.io/a]}}]
  - *undefine
  - jump 1
  - OTHERS
  - *undefine
  - [[create, *in1], {<<: *ship, metadata: {name: new}}]
  - [[patch, *in1, /x], *free, *merge]
  - *look
  - [[patch, *in1, /z], *free, *merge]
  - jump 6
  - OTHERS
  - *look
  - [patch customresourcedefinitions/boats.NAMESPACE.io, *label, *merge]
definition-is-held:
  - [*define, {metadata: {<<: *named, finalizers: [e.io/a]}, spec: {<<: *ships, versions: [{<<: *v1, served: false}]}}]
  - OTHERS
  - *undefine
  - jump 1
  - OTHERS
  - *look
  - *undefine
  - [*redefine, *free, *merge]
  - *look
definition-outlives-its-objects:
  - [*define, {metadata: {<<: *named, finalizers: [e.io/a]}, spec: *ships}]
  - OTHERS
  - *undefine
  - jump 1
  - OTHERS
  - [[create, *in1], *ship]
  - [[delete, *in1, /x]]
definition-merged:
  - [*define, {metadata: *named, spec: {<<: *ships, versions: [{<<: *v1, served: false}]}}]
  - OTHERS
  - [*redefine, {spec: {versions: [{<<: *v2, served: false}, {<<: *v1, served: false}]}}, strategic-merge-patch+json]

custom-versions:
  - WARNINGS
  - [*define, {metadata: *named, spec: {<<: *ships, versions: [{<<: *v2, schema: {openAPIV3Schema: {type: object, properties: {a: *int, c: *int, d: {<<: *int, default: 2}}}}}, {<<: *v1, schema: {openAPIV3Schema: {type: object, properties: {a: *int, b: {<<: *int, default: 1}}}}}]}}]
  - OTHERS
  - [[create, *in1], {<<: *ship, metadata: {name: w, labels: {}, other: 1}, a: 1, c: 1}]
  - [[create, *in2], {<<: *ship2, a: 1, b: 5, c: 1}]
  - [[get, !each [*in1, *in2], !each ["", /x]]]
  - [[create, *in1, "?fieldValidation=Strict"], !each [{<<: *ship, c: 1}, {<<: *ship, metadata: {name: z, labels: !each [1, {a: 1}]}}, *ship2]]
  - [[patch, *in2, /w], {a: 2, c: 3}, *merge]
  - [*redefine, {spec: {versions: [*v1]}}, *merge]
  - jump 1
  - OTHERS
  - [[patch, *in1, /x], {b: 7}, *merge]
custom-checks:
  - WARNINGS
  - - *define
    - metadata: *named
      spec:
        <<: *ships
        versions:
          - <<: *v1
            subresources: {status: {}, scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
            schema: {openAPIV3Schema: {type: object, required: [spec], properties: {spec: &sized {type: object, properties: {size: {<<: *int, maximum: 9}, name: *text}, x-kubernetes-validations: [{rule: "!has(self.name)"}]}, status: *sized}}}
  - OTHERS
  - [*by-a, {<<: *ship, spec: {size: 5}, status: {size: 1}}, *apply]
  - [[patch, *in1, "/x?dryRun=All"], {spec: &sizes !each [null, {size: !each [null, -1, 0, 10, a], name: !each [omit, a]}]}, *merge]
  - [[patch, *in1, "/x/status?dryRun=All"], {status: *sizes}, *merge]
  - [*try-a, {<<: *ship, spec: {size: 10, name: a}}, *apply]
  - [[patch, *in1, /x/status], {status: !each [{size: 1}, null]}, *merge]
  - [*redefine, [{op: add, path: /spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/size/maximum, value: 3}], json-patch+json]
  - jump 1
  - [[patch, *in1, /x], !each [{metadata: {labels: {a: b}}}, {spec: {size: 4}}], *merge]
custom-apply-without-schema:
  - MANAGED
  - *plain
  - OTHERS
  - [*by-a, {<<: *ship, spec: {o: {a: 1}, l: [1, null, {a: null}], s: 1, e: {}, z: null}, status: {a: 1}}, *apply]
  - [!each [*try-a, *try-b], {<<: *ship, spec: !each [{o: &values !each [null, {}, {b: 1}, [], 2]}, {l: *values}, {s: *values}, {e: *values}, {z: *values}]}, *apply]
  - [*try-b, {spec: !each [{o: *values}, {s: *values}, {e: *values}, {z: *values}]}, *merge]
  - [*try-b, {status: {a: 2}}, *merge]
custom-apply-by-schema:
  - MANAGED
  - - *define
    - metadata: *named
      spec:
        <<: *ships
        versions:
          - <<: *v1
            subresources: {status: {}}
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  status: *any
                  set: {type: array, x-kubernetes-list-type: set, items: *int}
                  pairs: {type: array, x-kubernetes-list-type: set, items: {<<: *any, x-kubernetes-map-type: atomic}}
                  whole: {<<: *any, x-kubernetes-map-type: atomic}
                  maybe: {type: object, nullable: true, properties: {a: *int}}
                  maps: {type: object, additionalProperties: {type: object, properties: {a: *int, b: *int}}}
                  crew: {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a, b], items: {type: object, required: [a], properties: {a: *int, b: {<<: *text, default: d}, c: *int}}}
                  keyed: {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a], items: {type: object, required: [a], properties: {a: *int}}}
  - OTHERS
  - [*by-a, {<<: *ship, set: [1, 2], whole: {a: 1}, status: null, maps: {k: {a: 1}}, crew: [{a: 1, c: 1}] }, *apply]
  - [!each [*try-a, *try-b], !each [*ship, {<<: *ship, set: !each [[], [3], [1, 1], [a], {}]}, {<<: *ship, pairs: [{a: 1}]}, {<<: *ship, whole: !each [{}, {b: 1}, null]}, {<<: *ship, maybe: !each [null, {}, {a: 1}]}, {<<: *ship, maps: !each [{}, {k: {b: 1}}, {k: {}}]}, {<<: *ship, crew: !each [[{a: 1, c: 2}], [{a: 1, b: e}], [{c: 1}], [1]]}, {<<: *ship, keyed: [{}]}, {<<: *ship, other: 1}, {<<: *ship, metadata: !each [{name: x, other: 1}, {name: x, ownerReferences: [{uid: a, kind: A, apiVersion: v1}]}]}], *apply]
  - [[patch, *in1, "/x/status?fieldManager=b"], {<<: *ship, metadata: {name: x, labels: {a: b}}, status: {a: 2}}, *apply]
custom-nulls:
  - MANAGED
  - - *define
    - metadata: *named
      spec: {<<: *ships, versions: [{<<: *v1, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {spec: &nulls {type: object, properties: {a: *int, b: {<<: *int, default: 1}, maybe: {type: object, nullable: true, properties: {a: *int}}, set: {type: array, x-kubernetes-list-type: set, items: *int}}}, status: *nulls}}}}]}
  - OTHERS
  - [*by-a, {<<: *ship, spec: !each [{a: null}, {b: null, maybe: {a: 1}, set: [1]}]}, *apply]
  - [*try-a, {<<: *ship, spec: {set: !each [[], null]}}, *apply]
  - [[patch, *in1, "/x?fieldManager=b&dryRun=All"], [{op: add, path: /spec/maybe, value: !each [null, {}]}], json-patch+json]
  - [[patch, *in1, !each [/x, /x/status], "?fieldManager=b"], {<<: *ship, status: {a: null}}, *apply]
  - [*by-a, {<<: *ship, spec: {set: null}, status: {}}, *apply]
custom-stored-and-typed:
  - [*define, {metadata: {name: boats.NAMESPACE.io}, spec: {<<: *ships, names: {plural: boats, kind: Boat}}}]
  - OTHERS
  - [*define, {metadata: *named, spec: {<<: *ships, versions: [*v2, {<<: *v1, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {a: {<<: *int, maximum: 1}, b: {<<: *int, default: 1}}}}}}}, {<<: *v2, name: v3}]}}]
  - OTHERS
  - [[create, *in2], {<<: *ship2, metadata: {name: w}, spec: {c: 1}}]
  - TYPED
  - [[create, *in1], {<<: *ship, spec: {a: !each [2, 1], c: 1}}]
  - [create /apis/NAMESPACE.io/v1/namespaces/NAMESPACE/boats, {<<: *ship, kind: Boat, spec: {a: 2}}]
  - [*redefine, {spec: {versions: [{<<: *v1, served: false}, {<<: *v2, schema: {openAPIV3Schema: {type: object, required: [spec], properties: {spec: *any}}}}]}}, *merge]
  - jump 1
  - [[get, *in2, "/w?pretty=false"]]
  - [[create, *in2], {<<: *ship2, metadata: {name: z}}]
custom-under-quota:
  - [*define, {metadata: {name: fleet.NAMESPACE.io}, spec: {<<: *ships, names: {plural: fleet, kind: Ship}}}]
  - OTHERS
  - [create resourcequotas, {metadata: *x}]
  - [update resourcequotas/x/status, {metadata: *x, status: {hard: &none {count/fleet.NAMESPACE.io: 0}, used: *none}}]
  - settle
  - [create /apis/NAMESPACE.io/v1/namespaces/NAMESPACE/fleet, *ship]

conversion-is-down:
  - [*define, {metadata: *named, spec: {<<: *ships, versions: [*v2, *v1], conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: NO_SERVER/}}}}}]
  - OTHERS
  - [[get, *in2, !each ["", /x]]]
  - [[create, *in2], *ship2]
  - [[create, *in1], *ship]
  - [[get, !each [*in1, *in2], !each ["?limit=5", /x, /z]]]
conversion-answers:
  - [*define, {metadata: {<<: *named, annotations: {webhook.wavetank/conversion: allow}}, spec: {<<: *ships, versions: [*v1, *v2], conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: HOOKS/allows.example.com, caBundle: BUNDLE}}}}}]
  - OTHERS
  - [[create, *in2], *ship2]
  - &converted [[get, *in2, /x]]
  - [*redefine, {metadata: {annotations: {webhook.wavetank/conversion: "deny: no"}}, spec: {conversion: {webhook: {clientConfig: {url: HOOKS/denies.example.com}}}}}, *merge]
  - jump 1
  - *converted
  - [*redefine, {metadata: {annotations: {webhook.wavetank/conversion: slow 2}}, spec: {conversion: {webhook: {clientConfig: {url: HOOKS/slow.example.com}}}}}, *merge]
  - jump 1
  - *converted
  - [*redefine, {metadata: {annotations: {webhook.wavetank/conversion: slow 30}}, spec: {conversion: {webhook: {clientConfig: {url: HOOKS/sleeps.example.com}}}}}, *merge]
  - jump 1
  - *converted
