apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skein.labels" . | nindent 4 }}
spec:
  selector: {{- include "skein.selector" (list . "core") | nindent 4 }}
  ports:
    - { name: api, port: 7400, appProtocol: https }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "skein.selector" (list . "nodes") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "skein.labels" . | nindent 4 }}
  ports:
    - { name: api, port: 7400 }
{{- range until (int .Values.core.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-core-{{ . }}
  labels: {{- include "skein.labels" $ | nindent 4 }}
  # The ledger on the volumes has this Service's address, and the volumes outlive the release.
  annotations: { helm.sh/resource-policy: keep }
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-core-{{ . }}
  ports:
    - { name: api, port: 7400 }
    - { name: fleet, port: 7401, protocol: UDP }
{{- end }}
