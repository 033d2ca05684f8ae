{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{ include "godwit.labels" . | fromYaml | merge (deepCopy .Values.serviceMonitor.labels) | toJson }}
spec:
  # The alerts in packaging/grafana expect the job "godwit".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "godwit.selector" . | nindent 6 }}
      app.kubernetes.io/component: servers
  endpoints:
    - port: s3
      path: /-/metrics
      scheme: {{ include "godwit.scheme" . }}
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.tls.enabled }}
      tlsConfig: {{ .Values.serviceMonitor.tlsConfig | default (dict "insecureSkipVerify" true) | toJson }}
      {{- end }}
{{- end }}
