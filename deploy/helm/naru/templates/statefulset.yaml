{{- $name := include "naru.name" . }}
{{- $secrets := dict "cluster" (.Values.clusterKeySecret | default (printf "%s-cluster" $name)) }}
{{- with .Values.passwordsSecret }}{{ $_ := set $secrets "users" . }}{{ end }}
{{- with .Values.tlsSecret }}{{ $_ := set $secrets "tls" . }}{{ end }}
{{- with .Values.sectionsSecret }}{{ $_ := set $secrets "sections" . }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "naru.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel  # No pod is ready until a majority runs.
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "naru.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "naru.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/config.yaml") . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "naru.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 30 }}
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.zones }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "naru.selector" . | nindent 14 }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.hosts }}
          nodeTaintsPolicy: Honor  # A host that takes no pod must not count as the emptiest.
          {{- if include "naru.hasMinHosts" . }}
          minDomains: {{ .Values.spread.minHosts }}
          {{- end }}
          labelSelector:
            matchLabels: {{- include "naru.selector" . | nindent 14 }}
      containers:
        - name: naru
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, /etc/naru/config/start.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: mqtt, containerPort: {{ include "naru.mqttPort" . }}}
            - {name: api, containerPort: {{ include "naru.apiPort" . }}}
            - {name: cluster, containerPort: 7883, protocol: TCP}
            - {name: gossip, containerPort: 7883, protocol: UDP}
          startupProbe:  # Reading a large store takes a while.
            exec: {command: [naru, health, --live]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            exec: {command: [naru, health, --live]}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 30
          readinessProbe:
            httpGet:
              path: /v1/health/ready
              port: api
              scheme: {{ ternary "HTTP" "HTTPS" (empty .Values.tlsSecret) }}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec: {command: [timeout, {{ .Values.drainSeconds | quote }}, naru, drain]}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/naru}
            - {name: run, mountPath: /run/naru}
            - {name: config, mountPath: /etc/naru/config, readOnly: true}
            # `naru config dump` reads this path, where the image has a file of its own.
            - {name: config, mountPath: /etc/naru/naru.conf, subPath: naru.conf, readOnly: true}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /etc/naru/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- range $index, $secret := .Values.extraSecrets }}
            - {name: extra-{{ $index }}, mountPath: /etc/naru/secrets/{{ $secret }}, readOnly: true}
            {{- end }}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - {name: config, configMap: {name: {{ $name }}}}
        {{- range $volume, $secret := $secrets }}
        - {name: {{ $volume }}, secret: {secretName: {{ $secret | quote }}, defaultMode: 288}}  # 0440
        {{- end }}
        {{- range $index, $secret := .Values.extraSecrets }}
        - {name: extra-{{ $index }}, secret: {secretName: {{ $secret | quote }}, defaultMode: 288}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
