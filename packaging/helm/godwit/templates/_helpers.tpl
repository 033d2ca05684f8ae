{{- define "godwit.selector" -}}
app.kubernetes.io/name: godwit
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "godwit.labels" -}}
{{ include "godwit.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* What follows a pod's name in its cluster address. */}}
{{- define "godwit.afterPod" -}}
.{{ .Release.Name }}-servers.{{ .Release.Namespace }}.svc:9100
{{- end }}

{{- define "godwit.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* The servers' options, but for the peers. A change restarts the servers. */}}
{{- define "godwit.options" -}}
data = /var/lib/godwit
listen = *:9000
cluster = *:9100
join-secret-file = /secrets/join/joinSecret
{{- if .Values.drives.size }}
{{- range until (int .Values.drives.count) }}
drive = /drives/{{ . }}
{{- end }}
{{- else }}
drives = {{ .Values.drives.count }}
{{- end }}
{{- if .Values.existingSecrets.rootKey }}
master-key = /secrets/root-key/rootKey
{{- end }}
{{- if .Values.tls.enabled }}
tls = auto
{{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $hosts := ternary .Values.ingress.hosts list .Values.ingress.enabled }}
{{- range concat (list .Release.Name $service (print $service ".svc") (print $service ".svc.cluster.local")) .Values.tls.names $hosts | uniq }}
tls-name = {{ . }}
{{- end }}
{{- end }}
{{- if .Values.tls.existingSecret }}
tls-cert = /secrets/tls/tls.crt
tls-key = /secrets/tls/tls.key
{{- end }}
{{- with .Values.apply }}
# {{ toJson . | sha256sum }}
apply = /config/apply.json
{{- end }}
{{- range $name, $value := .Values.options }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
{{- /* Helm reads a bare off as false. Every switch of the server takes on and off too. */}}
{{- if kindIs "bool" . }}
{{ $name }} = {{ ternary "on" "off" . }}
{{- else }}
{{ $name }} = {{ ternary . (toJson .) (kindIs "string" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "godwit.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ quote .size }}}
{{- end }}
