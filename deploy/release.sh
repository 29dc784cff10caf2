#!/usr/bin/env bash
# deploy/release.sh: builds the files of a release into build/dist, with SHA256SUMS.
#
#   deploy/release.sh [--tag vVERSION] [--optimize] [--output DIRECTORY] [TARGET...]
#
#   archive-ARCH  an archive for any Linux; ARCH is amd64, arm64 or armhf
#   deb-ARCH      the package for Debian 13, or for this machine's release if ARCH is its own
#   agent         the package of the device agent
#   chart         the Helm chart
#   --tag         fail unless the tag names the version of this source
#   --optimize    make this machine's programs with deploy/optimize.sh, and test them first
#   --version     print that version, and build nothing
#   --output      another directory than build/dist
#
# Without a target it builds all of them, which compiles Naru three times. It needs Debian 13, or
# Debian 12 with a newer g++, and installs missing tools as root or with sudo. An amd64 machine
# builds for all architectures, and an ARM machine for ARM. SHA256SUMS lists every file in the
# directory.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
dist=$root/build/dist
version=$(sed -n 's/^project(naru VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt")
ALL_TARGETS=({archive,deb}-{amd64,arm64,armhf} agent chart)

die() {
  echo "release.sh: $*" >&2
  exit 2
}

targets=() native_build=build/release
while [ $# -gt 0 ]; do
  case $1 in
    --tag) [ "${2:-}" = "v$version" ] || die "the tag is '${2:-}', but the source is v$version"; shift ;;
    --optimize) native_build=build/optimized ;;
    --version) echo "$version"; exit 0 ;;
    --output) dist=$(realpath -m "${2:?--output needs a directory}"); shift ;;
    --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    *) [[ " ${ALL_TARGETS[*]} " == *" $1 "* ]] || die "there is no target '$1'; see --help"
       targets+=("$1") ;;
  esac
  shift
done
[ ${#targets[@]} -gt 0 ] || targets=("${ALL_TARGETS[@]}")
command -v dpkg > /dev/null || die "this needs Debian 12 or 13, for example in a container"
native=$(dpkg --print-architecture)
own_release=$(sed -n 's/^VERSION_ID="\(.*\)"/\1/p' /etc/os-release)
[[ $native = amd64 || ${targets[*]} != *amd64* ]] || die "only an amd64 machine builds for amd64"

cd "$root"
PYTHON=/usr/bin/python3
LOGS=build/test-logs
# shellcheck source=deploy/build_jobs.sh
source deploy/build_jobs.sh
# shellcheck source=deploy/build_tools.sh
source deploy/build_tools.sh
# shellcheck source=deploy/packages.sh
source deploy/packages.sh

programs=(narud naru naru_drill naru_launcher naru_package_files)

optimize_and_test() {
  deploy/optimize.sh "${programs[@]}"
  NARUD=$root/$native_build/bin/narud NARU=$root/$native_build/bin/naru \
    test/run.sh --only build-release,system,raft-node,whole-fleet
}

build_archive() {
  local backport=()
  if [ "$1" = "$native" ]; then
    [ -f $native_build/build.ninja ] || cmake --preset release -Wno-dev
    cmake --build $native_build --parallel "$(build_jobs)" --target "${programs[@]}"
    if [ "$own_release" = 12 ]; then
      backport=(--librdkafka build/librdkafka)
      deploy/archive/librdkafka.sh build/librdkafka
    fi
    deploy/archive/build.py "$1" $native_build "$dist" "${backport[@]}"
  else
    deploy/pi/build.sh "$1" "${programs[@]}"
    deploy/archive/build.py "$1" "build/pi/$1" "$dist" --sysroot "build/pi/$1-sysroot"
  fi
}

# A package depends on the libraries of one Debian release, so its name says which.
build_deb() {
  local name=naru_$version-1 packages=build/pi/$1/packages release=13
  if [ "$1" = "$native" ]; then
    packages=$native_build/packages release=$own_release
    deploy/deb/build.sh --build $native_build
  else
    deploy/pi/build.sh "$1"
  fi
  cp -v "$packages/${name}_$1.deb" "$dist/${name}_debian${release}_$1.deb"
}

build_chart() {
  install_deployment_tools
  PATH=$PATH:$root/build/conda/bin helm package deploy/helm/naru --destination "$dist"
}

mkdir -p "$dist" $LOGS
install_debian_packages deploy/packages.txt deploy/archive/packages.txt
[[ ${targets[*]} != *archive-* ]] || deploy/site/build.sh
[[ $native_build = build/release || ${targets[*]} != *-$native* ]] || optimize_and_test
for target in "${targets[@]}"; do
  echo "== $target"
  case $target in
    archive-*) build_archive "${target#*-}" ;;
    deb-*) build_deb "${target#*-}" ;;
    agent) deploy/agent/build.sh "$dist" ;;
    chart) build_chart ;;
  esac
done
cd "$dist"
sums=$(find . -maxdepth 1 -type f ! -name SHA256SUMS -printf '%P\0' | sort -z | xargs -0 sha256sum)
echo "$sums" | tee SHA256SUMS
