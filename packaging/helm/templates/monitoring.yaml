{{- $labels := merge (include "skein.labels" . | fromYaml) .Values.monitoring.labels | toJson }}
{{- if .Values.monitoring.prometheus }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{- include "skein.selector" (list . "nodes") | nindent 6 }}
  endpoints:
    - port: api
      scheme: https
      interval: 15s
      authorization:
        credentials: { name: {{ include "skein.tokens" . }}, key: viewer }
      tlsConfig:
        serverName: {{ include "skein.host" . }}
        ca: { secret: { name: {{ include "skein.tls" . }}, key: ca.crt } }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.grafana }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  labels: {{- include "skein.labels" . | nindent 4 }}
    grafana_dashboard: '1'
data:
  skein.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
