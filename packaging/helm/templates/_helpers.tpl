{{- define "skein.labels" -}}
app.kubernetes.io/name: skein
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "skein.tls" }}{{ .Values.tls.existingSecret | default (print .Release.Name "-tls") }}{{ end }}
{{- define "skein.tokens" }}{{ .Values.tokens.existingSecret | default (print .Release.Name "-tokens") }}{{ end }}
{{- define "skein.host" }}{{ .Release.Name }}.{{ .Release.Namespace }}.svc{{ end }}

{{/* A HorizontalPodAutoscaler cannot go down to no pod. */}}
{{- define "skein.minWorkers" }}{{ max .Values.workers.min (ternary 1 0 (eq .Values.scaling.by "hpa")) }}{{ end }}

{{/* The following take a list of the root and a role: core or workers. */}}

{{- define "skein.selector" -}}
{{ include "skein.labels" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "skein.ownConfig" -}}
{{- $ := first . }}{{ $role := index $.Values (last .) }}{{ $least := include "skein.minWorkers" $ | int -}}
node:
  name: ${env:POD_NAME}
  listen: 0.0.0.0:7400
  dataDir: /var/lib/skein/node/data
  slots: {{ $role.slots }}
  tls: { certificate: /etc/skein/tls/tls.crt, key: /etc/skein/tls/tls.key }
fleet:
  listen: 0.0.0.0:7401
  advertise: ${env:ADDRESS}:7401
  machine: ${env:POD_NAME}/${env:POD_UID}
  voters: {{ $.Values.core.replicas }}
  drainSeconds: {{ $role.drainSeconds }}
scaling:
  minNodes: {{ ternary (add $.Values.core.replicas $least) 1 (gt $least 0) }}
  maxNodes: {{ add $.Values.core.replicas $.Values.workers.max }}
  provider:
    kind: kubernetes
    namespace: {{ $.Release.Namespace | quote }}
    deployment: {{ $.Release.Name }}-workers
    joinSecret: {{ $.Release.Name }}-join
    externalAutoscaler: {{ ne $.Values.scaling.by "skein" }}
tokens:
  - { name: chart-admin, sha256: '${env:ADMIN_SHA256}', roles: [admin] }
  - { name: chart-viewer, sha256: '${env:VIEWER_SHA256}', roles: [viewer] }
  {{- range $.Values.config.tokens }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "skein.config" -}}
{{- $values := (first .).Values }}
{{- $given := omit $values.config "tokens" | deepCopy }}
{{- mergeOverwrite (include "skein.ownConfig" . | fromYaml) (dict "scaling" $values.scaling.settings) $given | toYaml }}
{{- end }}

{{- define "skein.pod" -}}
{{- $ := first . }}{{ $name := last . }}{{ $role := index $.Values $name -}}
metadata:
  labels: {{- include "skein.selector" . | nindent 4 }}
    {{- range $key, $value := $.Values.podLabels }}
    {{ $key | quote }}: {{ $value | toString | quote }}
    {{- end }}
  annotations:
    {{- range $key, $value := $.Values.podAnnotations }}
    {{ $key | quote }}: {{ $value | toString | quote }}
    {{- end }}
    checksum/config: {{ include "skein.config" . | sha256sum }}
spec:
  serviceAccountName: {{ $.Release.Name }}-{{ $name }}
  automountServiceAccountToken: {{ eq $name "core" }}
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ add $role.drainSeconds 30 }}
  imagePullSecrets: {{ toJson $.Values.image.pullSecrets }}
  nodeSelector: {{ toJson $role.nodeSelector }}
  tolerations: {{ toJson $role.tolerations }}
  {{- if eq $name "core" }}
  topologySpreadConstraints:
    {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
    - maxSkew: 1
      topologyKey: {{ . }}
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "skein.selector" (list $ $name) | nindent 10 }}
    {{- end }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    {{- /* OpenShift assigns both from the project's range, and refuses others. */}}
    {{- if not (or $.Values.openShift ($.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}
    runAsUser: 7400
    fsGroup: 7400
    {{- end }}
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: skein
      image: {{ required "image.repository is missing; build and push packaging/Dockerfile" $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}
      command: [bash, /etc/skein/config/start, {{ $name }}]
      envFrom: {{ toJson $.Values.envFrom }}
      env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        {{- if eq $name "core" }}
        - { name: RELEASE, value: {{ $.Release.Name | quote }} }
        - { name: NAMESPACE, value: {{ $.Release.Namespace | quote }} }
        - { name: CORE_REPLICAS, value: {{ $role.replicas | quote }} }
        - { name: SKEIN_SERVER, value: 'https://{{ include "skein.host" $ }}:7400' }
        - { name: SKEIN_CA_FILE, value: /etc/skein/tls/ca.crt }
        - { name: SKEIN_TOKEN_FILE, value: /etc/skein/tokens/admin }
        {{- else }}
        - { name: SKEIN_JOIN, valueFrom: { secretKeyRef: { name: {{ $.Release.Name }}-join, key: address } } }
        - { name: SKEIN_JOIN_TOKEN, valueFrom: { secretKeyRef: { name: {{ $.Release.Name }}-join, key: token } } }
        {{- end }}
      ports:
        - { name: api, containerPort: 7400 }
        - { name: fleet, containerPort: 7401, protocol: UDP }
      startupProbe:
        httpGet: { path: /healthz, port: api, scheme: HTTPS }
        periodSeconds: 2
        failureThreshold: 300
      livenessProbe:
        httpGet: { path: /healthz, port: api, scheme: HTTPS }
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: { path: /readyz, port: api, scheme: HTTPS }
        periodSeconds: 5
        timeoutSeconds: 5
      resources: {{ toJson $role.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/skein }
        - { name: tmp, mountPath: /tmp }
        - { name: config, mountPath: /etc/skein/config }
        - { name: tls, mountPath: /etc/skein/tls }
        - { name: tokens, mountPath: /etc/skein/tokens }
        {{- range $.Values.volumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    {{- if ne $name "core" }}
    - { name: data, emptyDir: {} }
    {{- end }}
    - { name: tmp, emptyDir: {} }
    - { name: config, configMap: { name: {{ $.Release.Name }} } }
    - { name: tls, secret: { secretName: {{ include "skein.tls" $ }} } }
    - { name: tokens, secret: { secretName: {{ include "skein.tokens" $ }} } }
    {{- range $.Values.volumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
