# Each lane has three replicas, however many pods there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "naru.name" . }}
  labels: {{- include "naru.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "naru.selector" . | nindent 6 }}
