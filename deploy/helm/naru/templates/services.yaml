{{- $name := include "naru.name" . }}
# A pod is ready only as a member of the cluster, so its peers must find it before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "naru.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "naru.selector" . | nindent 4 }}
  ports:
    - {name: cluster, port: 7883, protocol: TCP}
    - {name: gossip, port: 7883, protocol: UDP}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "naru.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.mqttService.annotations | nindent 4 }}
spec:
  type: {{ .Values.mqttService.type }}
  {{- with .Values.mqttService.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- include "naru.selector" . | nindent 4 }}
  ports:
    - {name: mqtt, port: {{ include "naru.mqttPort" . }}, targetPort: mqtt}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-api
  labels: {{- include "naru.labels" . | nindent 4 }}
spec:
  selector: {{- include "naru.selector" . | nindent 4 }}
  ports:
    - {name: api, port: {{ include "naru.apiPort" . }}, targetPort: api}
