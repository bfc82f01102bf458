{{- $core := list . "core" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-core
  labels: {{- include "skein.selector" $core | nindent 4 }}
spec:
  replicas: {{ .Values.core.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  # After an outage no voter is ready before most of them run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "skein.selector" $core | nindent 6 }}
  template: {{- include "skein.pod" $core | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.core.storage }} } }
        {{- with .Values.core.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-core
  labels: {{- include "skein.selector" $core | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "skein.selector" $core | nindent 6 }}
