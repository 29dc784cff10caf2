#!/usr/bin/env bash
# deploy/run.sh: from a fresh Debian 12 or 13 to a broker with a fleet of vehicles on it.
#
#   deploy/run.sh [--once] [--vehicles N] [--recordings PATH] [DATA]
#
#   DATA               where the broker keeps its data (by default ./var)
#   --once             show everything, check it, stop what was started; exit 0 only if all was seen
#   --vehicles N       how many vehicles drive (by default 20)
#   --recordings PATH  replay a CSV file, or those in a directory, instead of generated drives;
#                      a file has a header and one row a second, with lat and lon for the map
#   --help             this text
#
# It installs missing packages (deploy/packages.txt), builds, starts narud and a fleet, shows
# telemetry flowing, a command on its way to a vehicle, the same over HTTP, and a car that leaves
# its zone. Then it prints a link to the dashboard. Run it again as often as you like: nothing is
# started twice.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
bin=$root/build/release/bin
step=0
steps=8

die() {
  printf '\nrun.sh: %s\n' "$*" >&2
  exit 1
}
say() { printf '    %s\n' "$*"; }
next_step() {
  step=$((step + 1))
  printf '\n[%d/%d] %s\n' "$step" "$steps" "$*"
}

# wait_for SECONDS COMMAND...: until the command succeeds; 1 when it did not in that time.
wait_for() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || return 1
    sleep 0.2
  done
}

alive() { [ -n "${1:-}" ] && kill -0 "$1" 2> /dev/null; }

# ----------------------------------------------------------------- arguments

once=0
vehicles=20
recordings=''
data=$root/var
while [ $# -gt 0 ]; do
  case $1 in
    --once) once=1 ;;
    --vehicles) vehicles=${2:-}; [ $# -eq 1 ] || shift ;;
    --recordings)
      [ -r "${2:-}" ] || die "--recordings needs a readable CSV file or directory"
      recordings=$2
      shift
      ;;
    --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    -*) die "there is no option $1; see deploy/run.sh --help" ;;
    *) data=$1 ;;
  esac
  shift
done
[[ $vehicles =~ ^[1-9][0-9]*$ ]] || die "--vehicles needs a number"
case $data in /*) ;; *) data=$PWD/$data ;; esac

# What stays behind must outlive this terminal; what --once starts must not outlive this run.
detached=(setsid nohup)
[ "$once" -eq 0 ] || detached=(env)

# What this run has started; the end of --once stops exactly that.
narud_pid='' fleet_pid='' tail_pid='' records=''

stop_one() {  # stop_one PID: asks it to end, waits, then insists.
  alive "$1" || return 0
  kill -TERM "$1" 2> /dev/null || return 0
  wait_for 20 gone "$1" || kill -KILL "$1" 2> /dev/null || true
}
gone() { ! alive "$1"; }

clean_up() {
  local code=$?
  trap - EXIT
  [ -z "$tail_pid" ] || kill "$tail_pid" 2> /dev/null || true
  if [ "$once" -eq 1 ] || [ "$code" -ne 0 ]; then
    stop_one "$fleet_pid"
    stop_one "$narud_pid"
  fi
  [ -z "$records" ] || rm -f "$records" "$records.states" "$records.error"
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

# ------------------------------------------------------------------- install

as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo > /dev/null; then
    sudo "$@"
  else
    die "packages are missing: run this as root once, or install sudo"
  fi
}

source "$root/deploy/packages.sh"
source "$root/deploy/build_jobs.sh"
source "$root/deploy/build_time.sh"

install_packages() {
  local missing
  command -v dpkg-query > /dev/null ||
    die "this is not Debian: install what deploy/packages.txt lists, then use cmake --preset release"
  mapfile -t missing < <(missing_packages "$root/deploy/packages.txt")
  if [ ${#missing[@]} -eq 0 ]; then
    say "all there"
    return
  fi
  as_root apt-get update -q
  mapfile -t missing < <(choose_packages "${missing[@]}")
  say "installing: ${missing[*]}"
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -q --no-install-recommends "${missing[@]}"
}

# --------------------------------------------------------------------- build

say_build_time() {
  local jobs samples seconds
  jobs=$(build_jobs)
  samples=$(samples_to_build "$root/build/release" narud naru)
  if [ "$samples" -eq 0 ]; then
    say "compiling what has changed"
    return
  fi
  seconds=$((samples * $(measure_pace "$jobs") / 1000))
  say "compiling with $jobs jobs: about $(in_minutes "$seconds") at this machine's present pace"
}

build() {
  (cd "$root" && cmake --preset release -Wno-dev) > "$data/configure.log" 2>&1 || {
    tail -n 20 "$data/configure.log"
    die "the build could not be configured"
  }
  say_build_time
  (cd "$root" && cmake --build --preset release --parallel "$(build_jobs)" --target narud naru) ||
    die "the build failed"
}

# -------------------------------------------------------------------- broker

naru() { "$bin/naru" --socket "$socket" "$@"; }

answers() { [ -S "$socket" ] && naru status > /dev/null 2>&1; }

is_taken() { (exec 3<> "/dev/tcp/127.0.0.1/$1") 2> /dev/null; }

# status_value NAME: one number or word of the broker's status.
status_value() { naru status | awk -F '\t' -v name="$1" '$1 == name {print $2; exit}'; }

started_or_dead() { gone "$narud_pid" || { [ -s "$data/narud.ports" ] && answers; }; }

start_broker() {
  local listen=1883 api_listen=8080
  if answers; then
    say "one is already running on this data directory"
    return
  fi
  if is_taken 1883; then
    say "port 1883 is taken by another program: a free one is used instead"
    listen=auto
  fi
  ! is_taken 8080 || api_listen=auto
  rm -f "$data/narud.ports"
  "${detached[@]}" "$bin/narud" --data "$data" --listen "$listen" --port-file "$data/narud.ports" \
    --api-socket "$socket" --api-listen "$api_listen" >> "$data/narud.log" 2>&1 < /dev/null &
  narud_pid=$!
  echo "$narud_pid" > "$data/narud.pid"
  if ! wait_for 60 started_or_dead || gone "$narud_pid"; then
    tail -n 20 "$data/narud.log"
    die "narud did not start; its last words are above (and in $data/narud.log)"
  fi
}

# --------------------------------------------------------------------- fleet

is_driving() { naru clients car-0001 2> /dev/null | grep -q "^connected$(printf '\t')true$"; }

count_driving() {
  naru clients --limit 100000 | awk -F '\t' '$1 ~ /^car-/ && $2 == "yes" {n++} END {print n + 0}'
}

# A fleet of an earlier run that knows this port comes back to a restarted broker by itself.
is_waiting_fleet() {
  alive "$1" && tr '\0' ' ' < "/proc/$1/cmdline" | grep -q "naru fleet --port $port "
}

start_fleet() {
  local source=() before
  before=$(cat "$data/fleet.pid" 2> /dev/null || true)
  if is_waiting_fleet "$before" && ! is_driving; then
    say "the fleet of before is still there: waiting for its return"
    wait_for 45 is_driving || stop_one "$before"
  fi
  if is_driving; then
    say "vehicles are already on the road: they are used"
    [ -z "$recordings" ] || say "--recordings is ignored: stop these vehicles first"
    return
  fi
  if [ -n "$recordings" ]; then
    say "replaying the recordings in $recordings"
    source=(--recordings "$recordings")
  else
    say "generated drives around Seoul, with position, speed, engine, fuel and odometer"
  fi
  "${detached[@]}" "$bin/naru" fleet --port "$port" --vehicles "$vehicles" "${source[@]}" \
    > "$data/fleet.log" 2>&1 < /dev/null &
  fleet_pid=$!
  echo "$fleet_pid" > "$data/fleet.pid"
}

# keys_with N: how many vehicles have N records or more in what was followed so far.
keys_with() {
  awk -F '\t' -v n="$1" 'NF >= 5 {seen[$2]++}
    END {for (key in seen) if (seen[key] >= n) count++; print count + 0}' "$records"
}

enough_telemetry() {
  alive "$tail_pid" || die "the stream could not be followed: $(tail -n 1 "$records.error")"
  if [ -n "$fleet_pid" ] && gone "$fleet_pid"; then
    tail -n 5 "$data/fleet.log"
    die "the fleet ended; its last words are above"
  fi
  [ "$(keys_with 5)" -ge "$wanted_vehicles" ]
}

# Lines "KEY EXPECTED FOUND", one for each jump in a vehicle's sequence.
find_gaps() {
  awk -F '\t' 'NF >= 5 {
    if (($2 in last) && $3 != last[$2] + 1) print $2, last[$2] + 1, $3
    last[$2] = $3
  }' "$records"
}

show_vehicles() {
  printf '    %-10s %9s %9s %9s  %s\n' VEHICLE RECORDS FIRST LAST "LAST PAYLOAD"
  awk -F '\t' 'NF >= 5 {
    if (!($2 in first)) first[$2] = $3
    last[$2] = $3; count[$2]++; payload[$2] = $5
  } END {
    for (key in first)
      printf "    %-10s %9d %9d %9d  %.60s...\n", key, count[key], first[key], last[key], payload[key]
  }' "$records" | sort | head -n 5
}

follow_telemetry() {
  records=$(mktemp "${TMPDIR:-/tmp}/naru-run.XXXXXX")
  "$bin/naru" --socket "$socket" stream tail telemetry --from latest --follow \
    > "$records" 2> "$records.error" &
  tail_pid=$!
}

check_telemetry() {
  wait_for 90 enough_telemetry ||
    die "only $(keys_with 5) of $wanted_vehicles vehicles sent 5 records within 90 s"
  local gaps
  gaps=$(find_gaps)
  [ -z "$gaps" ] || die "sequences have gaps (vehicle, expected, found): $gaps"
  show_vehicles
  say "$(grep -c . "$records") records followed from $(keys_with 1) vehicles," \
    "every vehicle's sequence without a gap"
}

# ------------------------------------------------------------------- command

check_command() {
  local expected='queued sent delivered accepted running succeeded' seen
  say "naru cmd send car-0001 unlock '{\"door\":\"driver\"}' --wait"
  naru cmd send car-0001 unlock '{"door":"driver"}' --expires 30s --wait |
    tee "$records.states" | sed 's/^/    /' || die "the command did not succeed"
  seen=$(awk '{printf "%s%s", sep, $2; sep = " "}' "$records.states")
  [ "$seen" = "$expected" ] || die "the command's states were '$seen', not '$expected'"
}

# ----------------------------------------------------------------------- api

# try_curl EXPECTED ARGUMENTS: prints a curl line, runs it, and checks that the answer has the text.
try_curl() {
  local line="curl -sS -H \"Authorization: Bearer \$NARU_TOKEN\" $2" answer
  say "$line"
  answer=$(NARU_TOKEN=$token bash -c "$line") || die "curl failed"
  [[ $answer == *"$1"* ]] || die "the answer lacks $1: $answer"
  say "  ${answer:0:150}..."
}

check_api() {
  local base url
  if [ "$(status_value listeners.1.protocol)" != http_api ]; then
    die "the running broker has no API listener: stop it and run this again"
  fi
  base=http://127.0.0.1:$(status_value listeners.1.port)
  url=$base/v1/devices
  # Each run has its own token, so the lines of an earlier run keep working.
  token=$(naru token create "demo-$(date +%s)-$$" --role operator --expires 7d)
  say "export NARU_TOKEN=$token"
  try_curl '"id":"car-0001","connected":true' "'$url?prefix=car-&limit=5'"
  try_curl '"reported":{"' "$url/car-0001/state"
  try_curl '"state":"succeeded"' "'$url/car-0001/commands?wait=30' -d '{\"name\":\"unlock\"}'"
  [[ $(curl -sS "$base/") == *'<title>Naru</title>'* ]] || die "the dashboard is not served"
  dashboard="$base/#/login?token=$token"
}

# ---------------------------------------------------------------------- zone

rental=demo-rental

# control PATH [CURL OPTION...]: calls the API on the control socket.
control() { curl -sS --fail-with-body --unix-socket "$socket" "${@:2}" "http://localhost/v1/$1"; }

define() {  # define PATH JSON
  local answer
  say "PUT /v1/$1 $2"
  answer=$(control "$1" -X PUT -d "$2") || die "$1 could not be defined: $answer"
}

count_of() { { grep -oF "$1" || true; } | wc -l; }

has_alert_format() { [ "$(status_value format_version)" -ge 3 ]; }

# drive_rental SPEED METRES...: reports positions that far north of the depot's centre, on a bend.
drive_rental() {
  local metres
  for metres in "${@:2}"; do
    printf '{"lat":37.%06d,"lon":126.%06d,"speed":%d}\n' \
      $((566500 + metres * 9)) $((978000 + metres * metres / 60)) "$1" |
      "$bin/naru" pub --port "$port" --id "$rental" --topic "vehicles/$rental/telemetry" --lines \
        > /dev/null || die "$rental could not report"
    sleep 0.2
  done
}

check_zone() {
  local since events trips circle='{"type":"Point","coordinates":[126.978,37.5665],"radius":150}'
  wait_for 30 has_alert_format || die "alerts need format version 3: restart the running broker"
  drive_rental 0 0  # Brings the car back after an earlier run.
  define zones/demo-depot "{\"geojson\":$circle,\"margin_m\":30}"
  define alerts/demo-left-depot "{\"when\":\"not in_zone('demo-depot')\",\"match\":\"$rental\"}"
  define trips/demo-drive "{\"begin\":\"speed > 0\",\"match\":\"$rental\"}"
  since=$(date +%s%3N)
  say "$rental drives to the edge, drifts over it twice, leaves and parks"
  drive_rental 20 0 50 100 135
  drive_rental 2 155 140 160 140
  drive_rental 45 200 250 300 350 400 450
  drive_rental 0 500
  events=$(control "devices/$rental/events?from=$since") || die "no events: $events"
  trips=$(control "devices/$rental/trips?from=$since") || die "no trips: $trips"
  say "$events"
  say "$trips"
  [[ $(count_of '"demo-left-depot"' <<< "$events") -eq 1 && $events == *'"raised"'* ]] ||
    die "expected exactly one alert"
  [[ $(count_of '"demo-drive"' <<< "$trips") -eq 1 ]] || die "expected exactly one trip"
  [[ $(control "open-alerts?device=$rental") == *demo-left-depot* ]] || die "the alert is not open"
  [[ $(control "devices/$rental/track?from=$since") == *LineString*37.571* ]] ||
    die "the map lacks the track"
  [[ $(control 'zone-shapes?bbox=126.97,37.56,126.98,37.57') == *demo-depot* ]] ||
    die "the map lacks the zone"
}

# ---------------------------------------------------------------------- main

finish_once() {
  local before after
  next_step "Checking that telemetry still grows, then stopping what was started"
  before=$(keys_with 1)
  after=$(grep -c . "$records")
  wait_for 30 has_grown "$after" || die "no more telemetry came after the command"
  [ -z "$(find_gaps)" ] || die "sequences have gaps (vehicle, expected, found): $(find_gaps)"
  kill "$tail_pid" 2> /dev/null || true
  tail_pid=''
  if [ -n "$fleet_pid" ]; then
    stop_one "$fleet_pid"
    wait "$fleet_pid" || die "the fleet ended with unacknowledged messages; see $data/fleet.log"
    fleet_pid=''
  fi
  if [ -n "$narud_pid" ]; then
    stop_one "$narud_pid"
    wait "$narud_pid" || die "narud did not end cleanly; see $data/narud.log"
    narud_pid=''
  fi
  say "all seen: $before vehicles, telemetry without gaps, a command from queued to succeeded,"
  say "one alert for the car that left its zone, and its trip"
}
has_grown() { [ "$(grep -c . "$records")" -gt "$1" ]; }

say_how_to_go_on() {
  local narud_is fleet_is
  narud_is=$(cat "$data/narud.pid" 2> /dev/null || echo '?')
  fleet_is=$(cat "$data/fleet.pid" 2> /dev/null || echo '?')
  cat << TEXT

The broker runs on: narud, pid $narud_is, MQTT on 127.0.0.1:$port, data in $data
The fleet drives on: pid $fleet_is, log in $data/fleet.log
Stop both with:     kill $fleet_is $narud_is

Try next:
  export PATH="$bin:\$PATH" NARU_SOCKET="$socket"
  naru status
  naru devices list
  naru devices state car-0001
  naru stream tail telemetry --follow
  naru cmd send car-0002 honk --wait
  naru cmd send --match 'car-*' blink --rate 5
  naru sub -p $port -t 'vehicles/car-0001/#' -v
  mosquitto_sub -p $port -t 'vehicles/+/telemetry' -v
  mosquitto_pub -p $port -q 1 -t vehicles/my-car/telemetry -m '{"speed":42}'

See the cars drive, and unlock one. This link logs you in:
  $dashboard
Then see the zone, the alert and the trip of $rental on its map:
  ${dashboard%%#*}#/fleet/$rental
TEXT
}

[ "$once" -eq 0 ] || steps=9
mkdir -p "$data"
data=$(cd "$data" && pwd)
socket=$data/naru.sock

next_step "Packages"
install_packages
next_step "Build"
build
next_step "Broker"
start_broker
port=$(status_value listeners.0.port)
say "MQTT on 127.0.0.1:$port, control on $socket, log in $data/narud.log"
next_step "Fleet: telemetry through the broker into the stream"
follow_telemetry
start_fleet
wanted_vehicles=$vehicles
[ -n "$fleet_pid" ] || wanted_vehicles=$(count_driving)
check_telemetry
next_step "Status"
naru --json status > /dev/null
naru status | awk -F '\t' '$1 ~ /^(health|connections|sessions|streams\..*|counters\.publishes_in)$/ {
  printf "    %-28s %s\n", $1, $2}'
next_step "A command to a vehicle"
check_command
next_step "The fleet's API: list the cars, read the state of one, unlock it"
check_api
next_step "A car leaves its zone: one alert, and its trip"
check_zone
if [ "$once" -eq 1 ]; then
  finish_once
else
  say_how_to_go_on
fi
