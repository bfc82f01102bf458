{{- $workers := list . "workers" }}
{{- $present := lookup "apps/v1" "Deployment" .Release.Namespace (print .Release.Name "-workers") }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-workers
  labels: {{- include "skein.selector" $workers | nindent 4 }}
spec:
  # An upgrade keeps the number that scaling has set.
  replicas: {{ dig "spec" "replicas" (include "skein.minWorkers" .) $present }}
  # A pod beyond the limit could not join.
  strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 25% } }
  selector:
    matchLabels: {{- include "skein.selector" $workers | nindent 6 }}
  template: {{- include "skein.pod" $workers | nindent 4 }}
