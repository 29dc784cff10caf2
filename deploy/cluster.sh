#!/usr/bin/env bash
# deploy/cluster.sh: a cluster of several narud on this machine.
#
#   deploy/cluster.sh [--once] [N] [DATA]
#
#   N        how many nodes, 3 to 9 (by default 3)
#   DATA     where they keep their data (by default ./var/cluster)
#   --once   kill a node under a driving fleet and delete its disk, count the lost messages, and
#            stop; exit 0 only if none was lost
#   --help   this text
#
# Node 1 listens for MQTT on port 1891, node 2 on 1892 and so on, and for the others on 7891, 7892
# and so on; a hundred higher where one of them is taken, and again. It needs build/release/bin: run
# deploy/run.sh first.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
bin=$root/build/release/bin

die() {
  printf '\ncluster.sh: %s\n' "$*" >&2
  exit 1
}
say() { printf '    %s\n' "$*"; }
title() { printf '\n%s\n' "$*"; }

# wait_for SECONDS COMMAND...: until the command succeeds; 1 when it did not in that time.
wait_for() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || return 1
    sleep 0.1
  done
}

once=0 nodes='' data='' fleets=''
for word in "$@"; do
  case $word in
    --once) once=1 ;;
    --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    -*) die "there is no option $word; see deploy/cluster.sh --help" ;;
    [0-9]*) nodes=$word ;;
    *) data=$word ;;
  esac
done
nodes=${nodes:-3}
[[ $nodes =~ ^[3-9]$ ]] || die "N is the number of nodes, 3 to 9"
[ -x "$bin/narud" ] && [ -x "$bin/naru" ] || die "build/release/bin/narud is missing: run deploy/run.sh first"
mkdir -p "${data:-$root/var/cluster}"
data=$(cd "${data:-$root/var/cluster}" && pwd)

is_taken() { (exec 3<> "/dev/tcp/127.0.0.1/$1") 2> /dev/null; }
are_free() {  # are_free HIGHER
  local node
  for node in $(seq "$nodes"); do
    if is_taken $((1890 + $1 + node)) || is_taken $((7890 + $1 + node)); then return 1; fi
  done
}
port_of() { echo $((1890 + higher + $1)); }
peer_port_of() { echo $((7890 + higher + $1)); }
naru() { local node=$1; shift; "$bin/naru" --socket "$data/$node/naru.sock" "$@"; }
pid_of() { cat "$data/$1/narud.pid" 2> /dev/null || echo 0; }
is_running() {  # One that has ended and that nobody has asked about is a zombie.
  grep -qs '^Name:[[:space:]]*narud$' "/proc/$(pid_of "$1")/status" &&
    ! grep -qs '^State:[[:space:]]*Z' "/proc/$(pid_of "$1")/status"
}
is_gone() { ! is_running "$1"; }
answers() { naru "$1" status > /dev/null 2>&1; }

stop_all() {
  local node
  for node in $(seq "$nodes"); do is_gone "$node" || kill "$(pid_of "$node")"; done
  for node in $(seq "$nodes"); do
    wait_for 20 is_gone "$node" || kill -KILL "$(pid_of "$node")" 2> /dev/null || true
  done
}
clean_up() {
  local code=$?
  trap - EXIT
  [ -z "$fleets" ] || kill $fleets 2> /dev/null || true
  if [ "$once" -eq 1 ] || [ "$code" -ne 0 ]; then stop_all; fi
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

configure() {  # configure NODE
  local node members=''
  for node in $(seq "$nodes"); do members+=" 127.0.0.1:$(peer_port_of "$node")"; done
  mkdir -p "$data/$1"
  cat > "$data/$1/narud.conf" << TEXT
listener $(port_of "$1") 127.0.0.1
allow_anonymous true
persistence_location $data/$1/
api_socket $data/$1/naru.sock

cluster here
cluster_address 127.0.0.1:$(peer_port_of "$1")
cluster_members$members
cluster_key_file $data/cluster.key
TEXT
}

start_node() {  # start_node NODE
  is_running "$1" && return
  setsid nohup "$bin/narud" -c "$data/$1/narud.conf" >> "$data/$1/narud.log" 2>&1 < /dev/null &
  echo $! > "$data/$1/narud.pid"
  # Keeps this shell from reporting a kill. It fails if the node has exited already.
  disown $! 2> /dev/null || true
}
# Not is_gone: the new process has the name narud only after setsid and nohup have run.
started_or_gone() { answers "$1" || ! kill -0 "$(pid_of "$1")" 2> /dev/null; }
await_node() {
  wait_for 60 started_or_gone "$1" || true
  answers "$1" && return
  tail -n 5 "$data/$1/narud.log"
  die "node $1 did not start; its last words are above (and in $data/$1/narud.log)"
}

show_nodes() {  # As a terminal has it; to a script naru says no headings.
  { printf 'NUMBER\tADDRESS\tSTATE\tLINK\tLANES\n'; naru 1 nodes; } |
    awk -F '\t' 'NF < 5 { print "    " $0; next }
                 { printf "    %-7s %-15s %-6s %-5s %s\n", $1, $2, $3, $4, $5 }'
}
links_of() { naru "$1" --json nodes | grep -o '"linked": *true' | wc -l; }
sees() { [ "$(links_of "$1")" -eq "$2" ]; }  # sees NODE HOW-MANY-OTHERS
is_green() { naru "$1" --json status | grep -q '"health": *"green"'; }
is_whole() {
  local node
  for node in $(seq "$nodes"); do sees "$node" $((nodes - 1)) || return 1; done
}

title "Starting $nodes nodes"
if [ -s "$data/higher" ]; then  # Where it was before, so that its nodes find one another.
  higher=$(cat "$data/higher")
else
  higher=0
  until are_free "$higher"; do higher=$((higher + 100)); done
  echo "$higher" > "$data/higher"
fi
if [ ! -s "$data/cluster.key" ]; then
  (umask 077 && openssl rand -hex 32 > "$data/cluster.key")
fi
for node in $(seq "$nodes"); do configure "$node"; done
for node in $(seq "$nodes"); do start_node "$node"; done
for node in $(seq "$nodes"); do await_node "$node"; done
wait_for 30 is_whole || die "the nodes did not find one another; see $data/*/narud.log"
wait_for 30 is_green 1 || true  # The list shows what is missing.
show_nodes

if [ "$once" -eq 0 ]; then
  cat << TEXT

The cluster runs. Any client may use any node:
  mosquitto_sub -p $(port_of "$nodes") -t '#' -v
  mosquitto_pub -p $(port_of 1) -q 1 -t hello -m world
  $bin/naru --socket $data/1/naru.sock nodes
Kill one and look again:   kill -9 $(pid_of "$nodes")
Start it again:            deploy/cluster.sh $nodes $data
Stop them all:             kill$(for node in $(seq "$nodes"); do printf ' %s' "$(pid_of "$node")"; done)
TEXT
  exit 0
fi

# ------------------------------------------------------------------ --once: what it does

vehicles=10  # On each node.
on_node() { naru "$1" --json status | sed -n 's/.*"connections": *\([0-9]*\).*/\1/p' | head -n 1; }
show_fleet() {
  local node
  for node in $(seq "$nodes"); do
    is_gone "$node" || say "node $node: $(on_node "$node") vehicles"
  done
}
drives() {  # drives NODE: all vehicles of its fleet are connected to it
  [ "$(on_node "$1")" -ge "$vehicles" ]
}

title "A fleet of $((nodes * vehicles)) vehicles, spread over the nodes"
for node in $(seq "$nodes"); do
  "$bin/naru" fleet -n "$vehicles" --id-prefix "car$node-" -p "$(port_of "$node")" \
    > "$data/fleet$node.log" 2>&1 &
  fleets+=" $!"
done
for node in $(seq "$nodes"); do
  wait_for 20 drives "$node" || die "the fleet of node $node did not come; see $data/fleet$node.log"
done
show_fleet

leader_of() { naru 1 --json lanes "$1" | sed -n 's/.*"node": *\([0-9]*\).*/\1/p'; }
number_of() { naru "$1" nodes | awk -F '\t' '$3 == "self" { print $1 }'; }
is_ready() { naru "$1" health > /dev/null 2>&1; }
sleeper() { "$bin/naru" sub -p "$(port_of "$1")" -c -i "$car" -q 1 -v "${@:2}"; }

for number in $(seq 200); do
  car=sleeper-$number
  [ "$(leader_of "$car")" != "$(number_of 2)" ] || break
done
[ "$(leader_of "$car")" = "$(number_of 2)" ] || die "node 2 leads none of the lanes that were tried"

title "$car subscribes and goes to sleep; node 2 leads its lane"
topics=(-t news -t "vehicles/$car/commands/#")
sleeper 1 "${topics[@]}" -W 1 > /dev/null
naru 1 cmd send "$car" unlock > /dev/null
say "the command 'unlock' is queued"

# The kill can come before the publisher's CONNACK, and a failover closes such a connection.
for number in $(seq 200); do
  publisher=publisher-$number
  [ "$(leader_of "$publisher")" = "$(number_of 2)" ] || break
done

messages=2000
title "Publishing $messages messages for it; node 2 is killed meanwhile and its disk is deleted"
{
  seq $((messages / 2))
  kill -KILL "$(pid_of 2)"
  seq $((messages / 2 + 1)) "$messages"
} | "$bin/naru" pub -p "$(port_of 1)" -i "$publisher" -q 1 -t news -l ||
  die "a publish was not acknowledged"
wait_for 10 is_gone 2 || die "node 2 is still running"
find "$data/2" -mindepth 1 ! -name 'narud.*' -delete
wait_for 30 sees 1 $((nodes - 2)) || die "nobody noticed"
wait_for 30 is_ready "$nodes" || die "the others do not go on"
show_nodes

title "$car wakes up on node $nodes"
sleeper "$nodes" "${topics[@]}" -C $((messages + 1)) -W 30 > "$data/received" || true
grep -q '/commands/.*unlock' "$data/received" || die "the command did not arrive"
say "the command arrived"
received=$(awk '$1 == "news" { print $2 }' "$data/received" | sort -u | wc -l)
say "acknowledged: $messages, received: $received, lost: $((messages - received))"
[ "$received" -eq "$messages" ] || die "messages were lost"

title "Starting node 2 with its empty disk"
start_node 2
await_node 2
wait_for 60 is_green 2 || die "it was not refilled"
for node in $(seq "$nodes"); do
  wait_for 60 drives "$node" || die "the vehicles of node $node did not come back"
done
show_nodes
show_fleet
say "every lane has three replicas again"
