{{- /* Skein has applied its own hysteresis, so the autoscaler follows at once. */}}
{{- define "skein.behavior" -}}
scaleUp: { stabilizationWindowSeconds: 0, policies: [{ type: Pods, value: 1000, periodSeconds: 15 }] }
scaleDown: { stabilizationWindowSeconds: 0 }
{{- end }}
{{- if eq .Values.scaling.by "keda" }}
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skein.labels" . | nindent 4 }}
spec:
  secretTargetRef:
    - { parameter: token, name: {{ include "skein.tokens" . }}, key: viewer }
    - { parameter: ca, name: {{ include "skein.tls" . }}, key: ca.crt }
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ .Release.Name }}-workers
  labels: {{- include "skein.labels" . | nindent 4 }}
spec:
  scaleTargetRef: { name: {{ .Release.Name }}-workers }
  minReplicaCount: {{ .Values.workers.min }}
  maxReplicaCount: {{ .Values.workers.max }}
  pollingInterval: 10
  cooldownPeriod: 0
  advanced:
    horizontalPodAutoscalerConfig:
      behavior: {{- include "skein.behavior" . | nindent 8 }}
  triggers:
    - type: metrics-api
      authenticationRef: { name: {{ .Release.Name }} }
      metadata:
        url: https://{{ include "skein.host" . }}:7400/v1/fleet/demand
        valueLocation: machines
        targetValue: '1'
        authMode: bearer
{{- else if eq .Values.scaling.by "hpa" }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ .Release.Name }}-workers
  labels: {{- include "skein.labels" . | nindent 4 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ .Release.Name }}-workers }
  minReplicas: {{ include "skein.minWorkers" . }}
  maxReplicas: {{ .Values.workers.max }}
  behavior: {{- include "skein.behavior" . | nindent 4 }}
  metrics:
    - type: External
      external:
        metric:
          name: skein_scaling_machines
          selector: { matchLabels: { job: {{ .Release.Name }}-nodes } }
        target: { type: AverageValue, averageValue: '1' }
{{- end }}
