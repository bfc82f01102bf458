image:
  # Required: where you pushed the image of packaging/Dockerfile.
  repository: ''
  # By default the chart's appVersion.
  tag: ''
  pullSecrets: []

# Sections of every node's configuration, such as connections, limits, signIn, messages and portals.
config:
  connections: {}

# For every node. The configuration reads variables as ${env:NAME}.
envFrom: []
volumes: []
volumeMounts: []
# Azure's workload identity needs the label azure.workload.identity/use: "true".
podLabels: {}
podAnnotations: {}
# Lets OpenShift assign user and group. The chart detects OpenShift if it can look at the cluster.
openShift: false

# These nodes keep the ledger and serve the API. They also migrate.
core:
  # 1, 3 or 5. Before you lower it, remove the last nodes with `skein node remove`.
  replicas: 3
  slots: 2
  storage: 10Gi
  storageClass: ''
  resources: { requests: { cpu: '2', memory: 2Gi } }
  drainSeconds: 30
  nodeSelector: {}
  tolerations: []
  serviceAccountAnnotations: {}

# These nodes come and go. They keep nothing.
workers:
  min: 0
  max: 10
  slots: 2
  resources: { requests: { cpu: '2', memory: 2Gi } }
  # On spot machines, ten seconds less than the notice.
  drainSeconds: 20
  nodeSelector: {}
  tolerations: []
  serviceAccountAnnotations: {}

scaling:
  # Who sets the workers' replicas: skein, keda or hpa.
  by: skein
  # With `by: keda`, its version in quotes. By default the one on its CustomResourceDefinition, else "2.18".
  kedaVersion: ""
  # With keda or hpa: follows steps of a tenth or less too. It needs Kubernetes 1.35, or the feature gate HPAConfigurableTolerance.
  exact: false
  # Further keys of the section `scaling`.
  settings:
    finishWithin: 3h

tls:
  # A Secret with tls.crt, tls.key and ca.crt, for the name RELEASE.NAMESPACE.svc. By default the chart makes one.
  existingSecret: ''
  # Further names in the certificate that the chart makes.
  names: []

tokens:
  # A Secret with two random texts, `admin` and `viewer`. By default the chart makes one.
  existingSecret: ''

monitoring:
  # A ServiceMonitor and a PrometheusRule, for the Prometheus operator.
  prometheus: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # A ConfigMap with the dashboard, for Grafana's sidecar.
  grafana: false
