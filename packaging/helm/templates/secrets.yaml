# The leader writes a short-lived join token into it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-join
  labels: {{- include "skein.labels" . | nindent 4 }}
{{- if not .Values.tokens.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "skein.tokens" . }}
  labels: {{- include "skein.labels" . | nindent 4 }}
{{- with lookup "v1" "Secret" .Release.Namespace (include "skein.tokens" .) }}
data: {{ toJson .data }}
{{- else }}
data:
  admin: {{ randAlphaNum 48 | b64enc }}
  viewer: {{ randAlphaNum 48 | b64enc }}
{{- end }}
{{- end }}
{{- if not .Values.tls.existingSecret }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "skein.tls" . }}
  labels: {{- include "skein.labels" . | nindent 4 }}
{{- with lookup "v1" "Secret" .Release.Namespace (include "skein.tls" .) }}
data: {{ toJson .data }}
{{- else }}
{{- $authority := genCA (print .Release.Name " API") 3650 }}
{{- $names := concat (list .Release.Name (include "skein.host" .) "localhost") .Values.tls.names }}
{{- $pair := genSignedCert .Release.Name (list "127.0.0.1") $names 825 $authority }}
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
{{- end }}
{{- end }}
