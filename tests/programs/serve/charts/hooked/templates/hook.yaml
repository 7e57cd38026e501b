{{- define "hook" -}}
name: keygen
annotations:
  helm.sh/hook: pre-install
  helm.sh/hook-delete-policy: hook-succeeded
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "hook" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "hook" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: keygen, namespace: {{ .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "hook" . | nindent 2 }}
spec:
  ttlSecondsAfterFinished: 0
  template:
    spec:
      serviceAccountName: keygen
      restartPolicy: OnFailure
      nodeSelector: {kubernetes.io/os: linux}
      containers: [{name: keygen, image: "keygen:1", args: [--into=server-keys]}]
