#!/usr/bin/env bash
# deploy/examples/car/run.sh [PORT...]: runs deploy/guide/pi-in-a-car.md on this machine.
#
# naru-agent reports through a Pi to three central nodes, which all fail for a while. The script
# exits with status 0 if every reading arrives and a command succeeds. It needs the programs of
# deploy/run.sh, python3-paho-mqtt, python3-cryptography, and seven free ports.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
[ $# -eq 7 ] || set -- 1900 1901 1902 1903 7901 7902 7903
ports=("$@")
PATH=${NARU_BIN:-$root/build/release/bin}:$PATH
export PYTHONPATH=$root/tools PYTHONDONTWRITEBYTECODE=1
agent=(/usr/bin/python3 -c 'from naru_agent.__main__ import main; raise SystemExit(main())')
work=$(mktemp -d)
cd "$work"
umask 077
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT

page_block() {
  sed -n "/^\`\`\`$1/,/^\`\`\`$/{/^\`/!p}" "$root/deploy/guide/pi-in-a-car.md"
}

wait_for() {
  local deadline=$((SECONDS + 90))
  until "$@" > /dev/null 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || { tail ./*.log; echo "timed out: $*"; exit 1; }
    sleep 0.2
  done
}

start_centre() {
  centre=()
  for node in 1 2 3; do
    narud -c "$node.conf" >> "$node.log" 2>&1 &
    centre+=($!)
  done
}

send_readings() { seq -f '{"n": %g}' "$1" "$2" | "${agent[@]}" send --socket readings; }
has_readings() {
  [ "$(naru devices history car1-door --signals n | awk '{print $NF}' | sort -u | wc -l)" -eq "$1" ]
}

openssl rand -hex 32 > cluster.key
openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout tls.key -out ca.crt 2> tls.log
echo secret | naru passwd passwords car1 > /dev/null
page_block acl > cars.acl
for node in 1 2 3; do
  cat > "$node.conf" << END
persistence_location $work/$node
listener ${ports[node]} 127.0.0.1
certfile $work/ca.crt
keyfile $work/tls.key
clientid_from username
password_file $work/passwords
acl_file $work/cars.acl
cluster centre
cluster_address 127.0.0.1:${ports[node + 3]}
cluster_members $(printf '127.0.0.1:%s ' "${ports[@]:4}")
cluster_key_file $work/cluster.key
$(sed -n '/^stream/,/^include_dir/{/^include_dir/!p}' "$root/deploy/deb/naru.conf")
END
done
cat > pi.conf << END
persistence_location $work/pi
listener ${ports[0]} 127.0.0.1
allow_anonymous true
$(page_block conf | sed -e /^address/d -e "s|/etc/naru|$work|")
address $(printf 'localhost:%s ' "${ports[@]:1:3}")
round_robin true
restart_timeout 1
END
cat > agent.toml << END
device = "car1-door"
brokers = ["127.0.0.1:${ports[0]}"]
commands = "."
store = "agent.db"
socket = "readings"
END
printf '#!/bin/sh\necho open\n' > unlock
chmod +x unlock
export NARU_SOCKET=$work/1/naru.sock

echo "Starting three central nodes, the Pi and the agent"
start_centre
narud -c pi.conf > pi.log 2>&1 &
"${agent[@]}" run --config agent.toml 2> agent.log &
wait_for test -S readings
send_readings 1 50
wait_for has_readings 50

echo "The centre fails, and the car goes on reporting"
kill -KILL "${centre[@]}"
wait "${centre[@]}" 2> /dev/null || true
send_readings 51 100

echo "The centre returns"
start_centre
wait_for has_readings 100
wait_for naru status
eval "$(page_block sh)"
echo "All 100 readings have arrived, and the command has succeeded"
