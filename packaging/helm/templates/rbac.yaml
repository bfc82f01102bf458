{{- range list "core" "workers" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $.Release.Name }}-{{ . }}
  labels: {{- include "skein.labels" $ | nindent 4 }}
  annotations: {{ toJson (index $.Values .).serviceAccountAnnotations }}
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}-scaling
  labels: {{- include "skein.labels" . | nindent 4 }}
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ .Release.Name }}-join], verbs: [patch] }
  - { apiGroups: [''], resources: [pods], verbs: [list, patch, delete] }
  - { apiGroups: [apps], resources: [deployments/scale], resourceNames: [{{ .Release.Name }}-workers], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}-scaling
  labels: {{- include "skein.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-scaling }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}-core, namespace: {{ .Release.Namespace | quote }} }
