# A bundle in the form of kubebuilder's dist/install.yaml, for manager.py.
apiVersion: v1
kind: Namespace
metadata: {name: system}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: sites.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: sites, singular: site, kind: Site}
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: {service: {name: webhook, namespace: system, path: /convert}}
  versions:
    - name: v2
      served: true
      storage: false
      schema: &schema
        openAPIV3Schema:
          type: object
          properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    - {name: v1, served: true, storage: true, schema: *schema}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: manager, namespace: system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: manager, namespace: system}
rules:
  - {apiGroups: [example.com], resources: [sites], verbs: [watch, list, patch]}
  - {apiGroups: [""], resources: [configmaps, pods], verbs: [get, create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: manager, namespace: system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: manager}
subjects: [{kind: ServiceAccount, name: manager, namespace: system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: defaults, namespace: system}
data: {size: "3"}
---
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: system}
stringData: {password: correct-horse}
---
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: system}
spec: {selector: {app: sites}, ports: [{port: 443, targetPort: https}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sites, namespace: system}
spec:
  selector: {matchLabels: {app: sites}}
  template:
    metadata: {labels: {app: sites}}
    spec:
      serviceAccountName: manager
      containers:
        - {name: kube-rbac-proxy, image: "proxy:1", args: [--upstream]}
        - name: manager
          image: "manager:1"
          command: [/manager]
          args: [--certificates=/etc/sites/certs, "--image=$(SITE_IMAGE)"]
          ports: [{name: https, containerPort: 19443}]
          envFrom: [{prefix: SITE_, configMapRef: {name: defaults}}]
          env:
            - {name: SITE_IMAGE, value: "site:$(SITE_size)"}
            - {name: SITE_PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}
            - {name: SITE_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SITE_MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
          resources: {limits: {memory: 128Mi}}
          volumeMounts:
            - {name: certificates, mountPath: /etc/sites/certs}
            - {name: settings, mountPath: /etc/sites/size, subPath: default/size}
      volumes:
        - {name: certificates, secret: {secretName: serving}}
        - name: settings
          projected:
            sources:
              - configMap: {name: defaults, items: [{key: size, path: default/size}]}
              - downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: serving, namespace: system}
spec: {secretName: serving, dnsNames: [webhook.system.svc], issuerRef: {name: self-signed}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: sites}
webhooks:
  - name: default.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {name: webhook, namespace: system, path: /mutate}}
    rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [sites]}]
---
apiVersion: example.com/v1
kind: Site
metadata: {name: home}
spec: {}
---
apiVersion: example.com/v2
kind: Site
metadata: {name: home}
spec: {}
