# Three nodes, Kafka and Prometheus on one machine. The steps are in ../guide/containers.md.
name: naru

x-node: &node
  image: naru
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  tmpfs: ["/run/naru:uid=10001,gid=10001"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: {nofile: 1048576}
  secrets: [cluster.key]

services:
  naru1:
    <<: *node
    ports: ["127.0.0.1:1891:1883", "127.0.0.1:8081:8080"]
    volumes: ["naru1:/var/lib/naru"]
    configs:
      - {source: naru1.conf, target: /etc/naru/conf.d/cluster.conf}
      - {source: kafka.conf, target: /etc/naru/conf.d/kafka.conf}
  naru2:
    <<: *node
    ports: ["127.0.0.1:1892:1883", "127.0.0.1:8082:8080"]
    volumes: ["naru2:/var/lib/naru"]
    configs:
      - {source: naru2.conf, target: /etc/naru/conf.d/cluster.conf}
      - {source: kafka.conf, target: /etc/naru/conf.d/kafka.conf}
  naru3:
    <<: *node
    ports: ["127.0.0.1:1893:1883", "127.0.0.1:8083:8080"]
    volumes: ["naru3:/var/lib/naru"]
    configs:
      - {source: naru3.conf, target: /etc/naru/conf.d/cluster.conf}
      - {source: kafka.conf, target: /etc/naru/conf.d/kafka.conf}

  kafka:
    image: apache/kafka:4.1.0
    restart: unless-stopped
    volumes: ["kafka:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    secrets: [prometheus.token]
    volumes: ["prometheus:/prometheus"]
    configs:
      - {source: prometheus.yml, target: /etc/prometheus/prometheus.yml}
      - {source: alerts.yml, target: /etc/prometheus/alerts.yml}

configs:
  kafka.conf: {file: kafka.conf}
  naru1.conf: {file: naru1.conf}
  naru2.conf: {file: naru2.conf}
  naru3.conf: {file: naru3.conf}
  prometheus.yml: {file: prometheus.yml}
  alerts.yml: {file: ../monitoring/alerts.yml}

secrets:
  cluster.key: {file: secrets/cluster.key}
  prometheus.token: {file: secrets/prometheus.token}

volumes:
  naru1:
  naru2:
  naru3:
  kafka:
  prometheus:
