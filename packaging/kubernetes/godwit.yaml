# Three servers of one store. Each pod has a volume of its own, and the node it
# runs on is its zone. The first pod makes the cluster; the others wait for a
# token:
#
#     kubectl apply -f godwit.yaml
#     kubectl exec godwit-0 -- godwit token add --uses 100 --expires 1d \
#             --data /var/lib/godwit | tail -n 1 > token
#     kubectl create secret generic godwit-token --from-file=token && rm token
#
# Another one that asks later needs a token that has not expired.
apiVersion: v1
kind: ConfigMap
metadata:
  name: godwit
  labels: {app: godwit}
data:
  start: |
    # The pod's name ends with its number: godwit-0 begins, the others join it.
    set -eu
    # One with an empty volume and a token joins in any case: godwit-0, too, when
    # its volume was lost.
    first=${POD%-*}-0
    if [ "$POD" = "$first" ] && [ -s "$TOKEN" ] && [ ! -d "$DATA/identity" ]; then
        first=${POD%-*}-1
    fi
    set -- --data "$DATA" --listen "$LISTEN:9000" --cluster "$LISTEN:9100" \
           --advertise "$POD.$SERVICE:9100" --name "$POD" \
           --zone "$(echo "$NODE" | tr '[:upper:].' '[:lower:]-' | cut -c 1-63)" "$@"
    if [ "$POD" != "$first" ]; then
        trap 'exit 0' TERM
        until [ -d "$DATA/identity" ] || [ -s "$TOKEN" ]; do
            echo "waiting for a token in the secret godwit-token"
            sleep 2
        done
        set -- "$@" --join "$first.$SERVICE:9100"
        [ ! -s "$TOKEN" ] || set -- "$@" --token-file "$TOKEN"
    fi
    exec "$GODWIT" server "$@"
---
# By name: for the servers among themselves, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: godwit-servers
  labels: {app: godwit}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: godwit}
  ports:
    - {name: cluster, port: 9100}
---
# S3: any server that is ready takes any request.
apiVersion: v1
kind: Service
metadata:
  name: godwit
  labels: {app: godwit}
spec:
  selector: {app: godwit}
  ports:
    - {name: s3, port: 9000}
---
# One at a time may be taken away on purpose.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: godwit
  labels: {app: godwit}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: godwit}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: godwit
  labels: {app: godwit}
spec:
  serviceName: godwit-servers
  replicas: 3
  # Those that wait for a token do not hold up each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: godwit}
  template:
    metadata:
      labels: {app: godwit}
    spec:
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise each start of a pod visits every file on its volume, and lets
        # the group read and write it, including the secret keys.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: godwit}
      containers:
        - name: godwit
          # The name that podman gives the image. Replace it with the name in your
          # registry. A bare "godwit" would be pulled from Docker Hub.
          image: localhost/godwit
          imagePullPolicy: IfNotPresent
          command: [/bin/sh, /config/start]
          args: [--drives, "6", --memory, 256MiB, --stop-delay, 10s]
          env:
            - {name: GODWIT, value: /usr/bin/godwit}
            - {name: DATA, value: /var/lib/godwit}
            - {name: LISTEN, value: "*"} # IPv4 and IPv6
            - {name: SERVICE, value: godwit-servers}
            - {name: TOKEN, value: /token/token}
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          ports:
            - {name: s3, containerPort: 9000}
            - {name: cluster, containerPort: 9100}
          startupProbe: # it may wait for a token as long as it takes
            httpGet: {path: /-/live, port: s3}
            failureThreshold: 1000000
          livenessProbe:
            httpGet: {path: /-/live, port: s3}
            timeoutSeconds: 10 # the default of 1 restarts a server that is merely busy
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /-/ready, port: s3}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/godwit}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: token, mountPath: /token, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: godwit}
        - name: token
          secret: {secretName: godwit-token, optional: true}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
