#!/usr/bin/env bash
# deploy/run.sh: from a fresh Debian 13, or 12 with GCC 16, to a broker with a fleet of vehicles on it.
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
# It installs missing packages (deploy/packages.txt), builds, and runs `naru demo`. That starts
# narud and a fleet, shows telemetry, a command, the HTTP API and a car that leaves its zone, and
# prints a link to the dashboard. Run it again as often as you like: nothing is started twice.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

die() {
  printf '\nrun.sh: %s\n' "$*" >&2
  exit 1
}
say() { printf '    %s\n' "$*"; }

# ----------------------------------------------------------------- arguments

demo=()  # The options of `naru demo`. They are checked here, before the long build.
vehicles=20
data=$root/var
while [ $# -gt 0 ]; do
  case $1 in
    --once) demo+=(--once) ;;
    --vehicles) vehicles=${2:-}; [ $# -eq 1 ] || shift ;;
    --recordings)
      [ -r "${2:-}" ] || die "--recordings needs a readable CSV file or directory"
      demo+=(--recordings "$2")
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

# ------------------------------------------------------------------- install

source "$root/deploy/packages.sh"
source "$root/deploy/build_jobs.sh"
source "$root/deploy/build_time.sh"

explain_other_systems() {
  die "$1, and this script needs Debian 12 or 13. These ways work on any Linux:
  - Unpack a release archive, and run bin/naru demo. On a Debian machine or in a Debian
    container, deploy/release.sh archive-amd64 (or archive-arm64) builds the archive.
  - Build the container image: docker build -f deploy/container/Dockerfile -t naru .
  - Install the libraries of deploy/packages.txt under this system's names. Then run
    cmake --preset release && cmake --build --preset release && build/release/bin/naru demo"
}

install_packages() {
  local list=$root/deploy/packages.txt missing package
  if ! command -v dpkg-query > /dev/null; then explain_other_systems "this is not Debian"; fi
  if install_debian_packages "$list"; then
    say "all there"
    return
  fi
  mapfile -t missing < <(missing_packages "$list")
  for package in $(choose_packages "${missing[@]}"); do
    is_offered "$package" || explain_other_systems "this system does not offer the package $package"
  done
  die "the packages could not be installed"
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

# ---------------------------------------------------------------------- main

mkdir -p "$data"
printf '\nPackages\n'
install_packages
printf '\nBuild\n'
build
exec "$root/build/release/bin/naru" demo "${demo[@]}" --vehicles "$vehicles" "$data"
