# For the servers among themselves and for Prometheus, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-servers
  labels: {{- include "godwit.labels" . | nindent 4 }}
    app.kubernetes.io/component: servers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "godwit.selector" . | nindent 4 }}
  ports:
    - {name: s3, port: 9000}
    - {name: cluster, port: 9100}
---
# S3: any server that is ready takes any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- include "godwit.selector" . | nindent 4 }}
  ports:
    - name: s3
      port: {{ .Values.service.port }}
      targetPort: s3
      appProtocol: {{ include "godwit.scheme" . }}
