{{- $name := include "naru.name" . }}
{{- $peers := include "naru.peers" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "naru.labels" . | nindent 4 }}
data:
  naru.conf: |
    persistence_location /var/lib/naru
    api_socket /run/naru/naru.sock
    password_file {{ ternary "/etc/naru/passwords" "/etc/naru/users/passwords" (empty .Values.passwordsSecret) }}
    {{- if include "naru.isolatesDevices" . }}
    acl_file /etc/naru/acl
    {{- end }}
    shards {{ .Values.shards }}
    {{- .Values.options | nindent 4 }}

    listener {{ include "naru.mqttPort" . }}
    {{- if include "naru.isolatesDevices" . }}
    clientid_from username
    {{- end }}
    {{- include "naru.tlsLines" . | nindent 4 }}

    listener {{ include "naru.apiPort" . }}
    protocol http_api
    {{- include "naru.tlsLines" . | nindent 4 }}

    {{- .Values.sections | nindent 4 }}

    {{- if .Values.sectionsSecret }}
    include_dir /etc/naru/sections
    {{- end }}
    include_dir /run/naru
  start.sh: |
    # Writes this pod's cluster section. The first three pods form the cluster, and others join it.
    set -eu
    {
      echo "cluster {{ $name }}"
      echo "cluster_node_name $POD_NAME"
      case $POD_IP in
        *:*) echo "cluster_address [$POD_IP]" ;;
        *) echo "cluster_address $POD_IP" ;;
      esac
      echo "cluster_key_file /etc/naru/cluster/cluster.key"
      echo "cluster_seeds {{ $peers }}"
      [ "${POD_NAME##*-}" -ge 3 ] ||
        echo "cluster_members{{ range until 3 }} {{ $name }}-{{ . }}.{{ $peers }}{{ end }}"
      [ -z "$POD_ZONE" ] || echo "cluster_zone $POD_ZONE"
    } > /run/naru/cluster.conf
    exec narud -c /etc/naru/config/naru.conf
