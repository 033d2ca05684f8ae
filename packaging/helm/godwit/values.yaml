# docs/start/KUBERNETES.md explains the chart. No value is a secret.

# The name that podman gives the image. Replace it with the name in your registry.
image: localhost/godwit
imagePullPolicy: IfNotPresent
imagePullSecrets: []  # names of secrets

# Servers: at least 3.
replicas: 3
# To lower `replicas`, drain and remove the last servers, and give the new number here too.
shrinkTo: 0

# Each server's volume. Kubernetes cannot change these values after the installation.
storage:
  size: 100Gi
  className: ""  # empty: the default class

drives:
  count: 3  # of each server
  # Empty: the drives are folders on the server's volume. With a size, each drive has a
  # volume of its own, and none of these three values can be changed later.
  size: ""
  className: ""

# Names of secrets that you create. The chart only reads them.
existingSecrets:
  # Root's keys, as accessKeyId and secretAccessKey; while you replace them, also
  # previousAccessKeyId and previousSecretAccessKey.
  # Empty: the first server creates them, and the servers keep them on their volumes.
  rootCredentials: ""
  # The root key, as rootKey: 64 hex digits. Empty: as above.
  rootKey: ""
  # The secret that admits servers, as joinSecret: at least 32 random characters.
  # Empty: the chart creates one.
  join: ""
  # The secret keys of the users in `apply`; each entry becomes a file in /secrets/users.
  users: ""

# Buckets and users, as in docs/reference/APPLY.md.
apply: {}

tls:
  enabled: false  # serve only HTTPS, with the cluster's own CA; devices need this
  names: []  # further host names and addresses for that certificate, beside ingress.hosts
  existingSecret: ""  # your own certificate, as tls.crt and tls.key, for the names in it

# Further options of `godwit server` (docs/reference/CONFIG.md). Repeat an option with a list.
options:
  memory: 256MiB  # fits resources below; without it, the pod's limit or the node's memory decides
  stop-delay: 10s

resources:
  requests: {cpu: 500m, memory: 512Mi}

service:
  type: ClusterIP
  port: 9000
  # The servers listen on IPv4 and IPv6. With PreferDualStack, the Service offers both.
  ipFamilyPolicy: ""  # empty: the cluster's primary family
  annotations: {}

ingress:
  enabled: false
  className: ""
  hosts: []
  tlsSecret: ""
  # With tls.enabled, the controller must pass TLS through, which devices need, or speak HTTPS
  # to the servers. Each controller has its own annotations for that.
  annotations:
    # Otherwise ingress-nginx refuses bodies above 1 MiB, and first writes others to its disk.
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"

# Kubernetes evicts only one server at a time.
podDisruptionBudget:
  enabled: true

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # Used with tls.enabled. Empty: the certificate is not checked. No credentials are sent.
  tlsConfig: {}

# In an upgrade, how long a server must have served before the next one is restarted.
# After every start, its pod becomes ready only that much later.
minReadySeconds: 30

# For OpenShift, which assigns the ids of the user and its groups: leaves the three ids below
# out. Choose this at the installation, because the volumes' files belong to that user.
arbitraryUser: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise each start visits every file, and lets the group read the secret keys.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
