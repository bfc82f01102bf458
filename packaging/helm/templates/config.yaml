apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skein.labels" . | nindent 4 }}
data:
  start: {{ .Files.Get "files/start" | toJson }}
  core.yaml: | {{- include "skein.config" (list . "core") | nindent 4 }}
  workers.yaml: | {{- include "skein.config" (list . "workers") | nindent 4 }}
