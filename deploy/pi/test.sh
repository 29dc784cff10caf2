#!/usr/bin/env bash
# deploy/pi/test.sh: tests of what deploy/pi/build.sh has built, under qemu-user.
#
#   deploy/pi/test.sh [--no-install] [--no-units] [arm64 | armhf]
#
# Builds what is missing, then: all unit tests, but for those that an emulated process cannot
# pass (the list below, with the reasons), and one round of a message that a broker keeps over its
# death: mosquitto_pub, narud, kill -9, narud, mosquitto_sub. Ends with the numbers of what passed
# and failed. That round runs the package, which apt installs in a new chroot of its release.
# Needs root or sudo, mosquitto-clients and mmdebstrap.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/deploy/packages.sh"
source "$root/deploy/pi/release.sh"
source "$root/deploy/pi/install_package.sh"
arch=arm64 options=() with_units=1
while [ $# -gt 0 ]; do
  case $1 in
    arm64 | armhf) arch=$1 ;;
    --no-install) options+=("$1") ;;
    --no-units) with_units=0 ;;
    --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    *) echo "test.sh: there is no option $1; see --help" >&2; exit 2 ;;
  esac
  shift
done
case $arch in
  arm64) emulator=qemu-aarch64 ;;
  armhf) emulator=qemu-arm ;;
esac
build=$root/build/pi/$arch
system=$build-system
run=("$emulator" -L "$system")

# TEST CASE | why not here
NOT_HERE=(
)

"$root/deploy/pi/build.sh" "${options[@]}" "$arch" || exit 1
[ "$with_units" -eq 0 ] || "$root/deploy/pi/build.sh" "${options[@]}" "$arch" naru_unit || exit 1
# On Debian 12, build.sh has installed the emulator only in its chroot.
if ! command -v "$emulator" > /dev/null && [[ ${options[*]} != *--no-install* ]]; then
  as_root apt-get install -y -qq --no-install-recommends qemu-user > /dev/null || exit 1
fi
install_package "$arch" "${emulator#qemu-}" \
  "$(ls -t "$build"/packages/naru_*.deb | head -n 1)" "$system" || exit 1

passed=0 failed=0
# In memory: Debian's libraries for 32 bits cannot read directories under qemu on file systems whose
# places have 64 bits, such as ext4; a kernel tells a real 32-bit process shorter ones.
work=$(mktemp -d -p /dev/shm naru-pi-XXXXXX) broker=
export TMPDIR=$work
clean() {
  [ -z "$broker" ] || kill -9 "$broker" 2> /dev/null
  rm -rf "$work"
}
trap clean EXIT

number_before() { grep -oE "[0-9]+ $1" <<< "$2" | head -n 1 | cut -d' ' -f1; }

units() {
  local row last without=()
  for row in "${NOT_HERE[@]}"; do
    without+=("~${row%% |*}")
    printf 'not here: %s\n' "$row"
  done
  (cd "$root" && "$emulator" -L "$build-sysroot" "$build/bin/naru_unit" "${without[@]}") |
    tee "$work/unit"
  last=$(grep -E '^(test cases:|All tests passed)' "$work/unit" | tail -n 1)
  case $last in
    All*) passed=$(number_before 'test case' "$last") ;;
    *) passed=$(number_before passed "$last") failed=$(number_before failed "$last") ;;
  esac
  passed=${passed:-0} failed=${failed:-0}
  [ $((passed + failed)) -gt 0 ] || failed=1
}

wait_for() {  # wait_for SECONDS COMMAND...
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || return 1
    sleep 0.2
  done
}

start_broker() {
  rm -f "$work/ports"
  "${run[@]}" "$(find "$system/usr" -name narud -type f -executable)" -c "$work/naru.conf" > "$work/log" 2>&1 &
  broker=$!
  wait_for 120 test -s "$work/ports" || return 1
  port=$(head -n 1 "$work/ports" | cut -f 2)
}

round() {  # With more memory than a Pi's profile allows: the emulator's own counts, too.
  cat > "$work/naru.conf" << END
profile pi
memory_limit 1G
listener auto 127.0.0.1
allow_anonymous true
persistence_location $work/data
port_file $work/ports
END
  local keeper=(mosquitto_sub -V 5 -h 127.0.0.1 -i keeper -c -x 3600 -q 1 -t 'pi/#')
  start_broker || return 1
  timeout 60 "${keeper[@]}" -p "$port" -E || return 1
  timeout 60 mosquitto_pub -V 5 -h 127.0.0.1 -p "$port" -q 1 -t pi/kept -m "held by $arch" ||
    return 1
  kill -9 "$broker"
  wait "$broker" 2> /dev/null
  start_broker || return 1
  [ "$(timeout 60 "${keeper[@]}" -p "$port" -C 1)" = "held by $arch" ] || return 1
  "${run[@]}" "$system/usr/bin/naru" --socket "$work/data/naru.sock" status > "$work/status" ||
    return 1
  kill "$broker"
  wait "$broker"
}

[ "$with_units" -eq 0 ] || units
if round; then
  passed=$((passed + 1))
  echo "a kept message came through narud and its death"
else
  failed=$((failed + 1))
  echo "a kept message did not come through; the broker's log:"
  tail -n 20 "$work/log"
fi
broker=
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
