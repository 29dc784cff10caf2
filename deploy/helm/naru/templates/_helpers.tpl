{{/* Short enough for the suffixes of pods and services. */}}
{{- define "naru.name" -}}
{{- $name := ternary .Release.Name (printf "%s-naru" .Release.Name) (contains "naru" .Release.Name) -}}
{{ $name | trunc 48 | trimSuffix "-" }}
{{- end }}

{{- define "naru.selector" -}}
app.kubernetes.io/name: naru
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "naru.labels" -}}
{{ include "naru.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Empty for the namespace's default. After --reuse-values, serviceAccount can be missing. */}}
{{- define "naru.serviceAccount" -}}
{{- with .Values.serviceAccount }}
{{- if .name }}{{ .name }}{{ else if .create }}{{ include "naru.name" $ }}{{ end }}
{{- end }}
{{- end }}

{{- define "naru.peers" -}}
{{ include "naru.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "naru.mqttPort" }}{{ ternary 1883 8883 (empty .Values.tlsSecret) }}{{ end }}
{{- define "naru.apiPort" }}{{ ternary 8080 8443 (empty .Values.tlsSecret) }}{{ end }}

{{/* Empty only for false. After --reuse-values, isolateDevices can be missing. */}}
{{- define "naru.isolatesDevices" }}{{ if ne (toString .Values.isolateDevices) "false" }}true{{ end }}{{ end }}

{{- define "naru.tlsLines" -}}
{{- if .Values.tlsSecret -}}
certfile /etc/naru/tls/tls.crt
keyfile /etc/naru/tls/tls.key
{{- end -}}
{{- end }}

{{/* Empty without a minimum. Kubernetes accepts one only with DoNotSchedule. */}}
{{- define "naru.hasMinHosts" -}}
{{- if and (eq .Values.spread.hosts "DoNotSchedule") (gt (int .Values.spread.minHosts) 1) }}true{{ end }}
{{- end }}
