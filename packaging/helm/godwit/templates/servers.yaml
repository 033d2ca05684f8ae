{{- $secrets := .Values.existingSecrets }}
{{- $mounted := dict "join" ($secrets.join | default (print .Release.Name "-join")) "root-key" $secrets.rootKey "users" $secrets.users "tls" .Values.tls.existingSecret }}
{{- $drives := until (ternary 0 (int .Values.drives.count) (empty .Values.drives.size)) }}
{{- $scheme := include "godwit.scheme" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
  annotations:
    godwit/rootCredentials: {{ quote $secrets.rootCredentials }}
    godwit/rootKey: {{ quote $secrets.rootKey }}
spec:
  serviceName: {{ .Release.Name }}-servers
  replicas: {{ .Values.replicas }}
  # No server becomes ready without the others.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "godwit.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "godwit.labels" . | nindent 8 }}
      annotations: {{ merge (dict "godwit/options" (include "godwit.options" . | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- if .Values.arbitraryUser }}
      securityContext: {{ omit .Values.podSecurityContext "runAsUser" "runAsGroup" "fsGroup" | toJson }}
      {{- else }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- end }}
      {{- range $name := list "nodeSelector" "tolerations" "affinity" }}
      {{- with get $.Values $name }}
      {{ $name }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "godwit.selector" . | nindent 14 }}
      containers:
        - name: godwit
          image: {{ quote .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - /bin/sh
            - -c
            - >-
              exec godwit server --config /config/godwit.conf
              --name "$POD" --advertise "$POD{{ include "godwit.afterPod" . }}"
              --zone "`echo "$NODE" | tr . - | cut -c 1-63`"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- with $secrets.rootCredentials }}
            - name: GODWIT_ACCESS_KEY_ID
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: accessKeyId}}
            - name: GODWIT_SECRET_ACCESS_KEY
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secretAccessKey}}
            - name: GODWIT_PREVIOUS_ACCESS_KEY_ID
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: previousAccessKeyId, optional: true}}
            - name: GODWIT_PREVIOUS_SECRET_ACCESS_KEY
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: previousSecretAccessKey, optional: true}}
            {{- else }}
            - {name: AWS_SHARED_CREDENTIALS_FILE, value: /var/lib/godwit/credentials}
            {{- end }}
            # For the commands that you run in the pod.
            - {name: GODWIT_ENDPOINT, value: "{{ $scheme }}://127.0.0.1:9000"}
            {{- if .Values.tls.enabled }}
            - {name: GODWIT_CA_BUNDLE, value: /var/lib/godwit/identity/ca.crt}
            {{- end }}
          ports:
            - {name: s3, containerPort: 9000}
            - {name: cluster, containerPort: 9100}
          startupProbe: # a new server may wait for its peers as long as it takes
            httpGet: {path: /-/live, port: s3, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 1000000
          livenessProbe:
            httpGet: {path: /-/live, port: s3, scheme: {{ upper $scheme }}}
            timeoutSeconds: 10 # the default of 1 restarts a server that is merely busy
            failureThreshold: 6
          readinessProbe:
            # With parallel pods, many versions of Kubernetes ignore minReadySeconds.
            httpGet: {path: "/-/ready?after={{ int .Values.minReadySeconds }}", port: s3, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/godwit}
            {{- range $drives }}
            - {name: drive{{ . }}, mountPath: /drives/{{ . }}}
            {{- end }}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range $name, $secret := $mounted }}
            {{- if $secret }}
            - {name: {{ $name }}, mountPath: /secrets/{{ $name }}, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ quote .Release.Name }}}
        - name: tmp
          emptyDir: {}
        {{- range $name, $secret := $mounted }}
        {{- if $secret }}
        - name: {{ $name }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "godwit.claim" .Values.storage | nindent 8 }}
    {{- range $drives }}
    - metadata: {name: drive{{ . }}}
      spec: {{- include "godwit.claim" $.Values.drives | nindent 8 }}
    {{- end }}
