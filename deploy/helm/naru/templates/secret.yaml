{{- if not .Values.clusterKeySecret }}
{{- $name := printf "%s-cluster" (include "naru.name" .) }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "naru.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  cluster.key: {{ dig "data" "cluster.key" (randBytes 32 | sha256sum | b64enc) $old | quote }}
{{- end }}
