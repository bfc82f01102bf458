{{- /* Skein has applied its own hysteresis, so the autoscaler follows at once. */}}
{{- define "skein.behavior" -}}
{{- /* Without this field the autoscaler ignores steps of a tenth or less. */}}
{{- $exact := ternary ", tolerance: '0'" "" .Values.scaling.exact -}}
scaleUp: { stabilizationWindowSeconds: 0{{ $exact }}, policies: [{ type: Pods, value: 1000, periodSeconds: 15 }] }
scaleDown: { stabilizationWindowSeconds: 0{{ $exact }} }
{{- end }}
{{- if eq .Values.scaling.by "keda" }}
{{- /* From 2.18 on KEDA trusts the authority only in the mode tls, which demands a pair; earlier versions take no list of modes. */}}
{{- $definition := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "scaledobjects.keda.sh" }}
{{- $installed := dig "metadata" "labels" "app.kubernetes.io/version" "" $definition | regexFind "[0-9]+\\.[0-9]+" }}
{{- $clientTls := semverCompare ">=2.18-0" (.Values.scaling.kedaVersion | default $installed | default "2.18" | toString) }}
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skein.labels" . | nindent 4 }}
spec:
  secretTargetRef:
    - { parameter: token, name: {{ include "skein.tokens" . }}, key: viewer }
    - { parameter: ca, name: {{ include "skein.tls" . }}, key: ca.crt }
    {{- if $clientTls }}
    - { parameter: cert, name: {{ include "skein.tls" . }}, key: tls.crt }
    - { parameter: key, name: {{ include "skein.tls" . }}, key: tls.key }
    {{- end }}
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
        authMode: {{ ternary "bearer,tls" "bearer" $clientTls }}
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
