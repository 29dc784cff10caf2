image:
  repository: naru  # Build it with deploy/container/Dockerfile, and push it to your registry.
  tag: ""  # By default the chart's appVersion. Quote a tag that looks like a number.
  pullPolicy: IfNotPresent
  pullSecrets: []

# At least 3. Before you lower it, read "Scaling" in the guide kubernetes.md.
replicas: 3
clusterDomain: cluster.local

# A Secret with the key `cluster.key`. If empty, the chart creates one and keeps it.
clusterKeySecret: ""
# A Secret with the key `passwords`, a password file. Users can also be defined through the API.
passwordsSecret: ""
# A Secret of type kubernetes.io/tls. With it, MQTT is on 8883 and the API on 8443, both with TLS.
tlsSecret: ""
# A Secret whose keys *.conf are read after `sections`, for sections that contain passwords.
sectionsSecret: ""
# Further Secrets, such as Kafka's credentials. Each is mounted at /etc/naru/secrets/NAME.
extraSecrets: []

# Without `create` or a name, the pods use the namespace's default account.
serviceAccount:
  create: false
  name: ""  # With `create`, by default the StatefulSet's name.
  annotations: {}

# The environment of narud, in the format of a container's fields with these names.
env: []
envFrom: []

# Keeps each user to its own client id, and to its own topics by the image's ACL.
# With false, every user can act as every device.
isolateDevices: true

# Global options of naru.conf.
options: |
  log_type information

# Sections of naru.conf: streams, rules, sinks, sources, bridges and further listeners.
sections: |
  stream telemetry
  retention 30d
  follow_disk true

  rule telemetry
  from vehicles/+/telemetry
  to telemetry
  key ${topic[1]}

  rule last-state
  from vehicles/+/telemetry
  to $state
  key ${topic[1]}

storage:
  size: 20Gi
  className: ""  # By default the cluster's.

# Only MQTT is in this Service. The API has its own, of type ClusterIP.
mqttService:
  type: ClusterIP
  ipFamilyPolicy: ""  # PreferDualStack serves both IPv4 and IPv6 in a dual-stack cluster.
  annotations: {}

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}
shards: 2  # Threads that serve connections. Match it to the processors that a pod can use.

# What to do if the pods cannot be spread evenly: DoNotSchedule or ScheduleAnyway.
spread:
  zones: ScheduleAnyway
  hosts: DoNotSchedule
  # With DoNotSchedule and fewer hosts than this, each host takes one pod and the others stay pending.
  # Set it to 3 in production. Below 3, one host can hold a majority of the pods: the cluster stops
  # while that host is down, and loses acknowledged messages with its disks.
  minHosts: 1

drainSeconds: 90  # How long a stopping pod may hand over its lanes and clients.
minReadySeconds: 30  # A pause between the pods of an update; see "Updates" in kubernetes.md.

podAnnotations: {}
nodeSelector: {}
affinity: {}
tolerations: []
