#!/usr/bin/env bash
# Runs cluster.conf as three nodes on this machine, until it is interrupted. narud and naru must be
# on the PATH. The keys, data and logs are in ./var.
set -euo pipefail

mqtt_ports=(8891 8892 8893)
peers=(127.0.0.1:7891 127.0.0.1:7892 127.0.0.1:7893)
example=$(dirname "${BASH_SOURCE[0]}")

umask 077
mkdir -p var/{1,2,3}
touch var/acl  # It grants nothing, so a car needs a template.
[ -d var/device-ca ] || naru ca init var/device-ca > /dev/null
[ -s var/cluster.key ] || openssl rand -hex 32 > var/cluster.key
[ -s var/server.crt ] ||
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 \
    -subj /CN=socar -addext subjectAltName=IP:127.0.0.1 -keyout var/server.key -out var/server.crt

pids=()
trap 'kill "${pids[@]}" 2> /dev/null || true; wait' EXIT
trap 'exit 0' INT TERM
for node in 1 2 3; do
  sed -e "s|/etc/naru|$PWD/var|" \
    -e "s|^listener .*|listener ${mqtt_ports[node - 1]} 127.0.0.1|" \
    -e "s|^cluster_address .*|cluster_address ${peers[node - 1]}|" \
    -e "s|^cluster_members .*|cluster_members ${peers[*]}|" \
    "$example/cluster.conf" > "var/$node.conf"
  narud -c "var/$node.conf" --data "var/$node" >> "var/$node.log" 2>&1 &
  pids+=($!)
done

for node in 1 2 3; do
  until naru --socket "var/$node/naru.sock" --json status 2> /dev/null |
    grep '"health": *"green"' > /dev/null; do
    if [ "$(jobs -pr | wc -l)" -lt 3 ] || [ "$SECONDS" -gt 120 ]; then
      tail -n 5 var/?.log >&2
      echo "node $node did not become healthy; the ends of the logs are above" >&2
      exit 1
    fi
    sleep 0.5
  done
done
echo "ready: MQTT on ports ${mqtt_ports[*]}"
wait
