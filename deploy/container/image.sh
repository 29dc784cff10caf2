#!/usr/bin/env bash
# deploy/container/image.sh: the steps of the Dockerfile. Run them as root on Debian 12 or 13.
#
#   image.sh packages               install what the build needs
#   image.sh compile                build narud and naru
#   image.sh assemble ROOT [BIN]    write the image's file system, with the programs from BIN
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=deploy/packages.sh
source deploy/packages.sh

user_id=10001

# One compiler process can take 1.9 GB.
compile() {
  local jobs
  jobs=$(awk -v cores="$(nproc)" '/^MemAvailable:/ {
    fit = int($2 / 1900000); print (fit < 1 ? 1 : fit < cores ? fit : cores)}' /proc/meminfo)
  cmake --preset release -Wno-dev
  cmake --build --preset release --parallel "$jobs" --target narud naru
}

# find_package FILE: prints what dpkg knows of the file. Fails if no package has it.
find_package() {
  local file
  file=$(realpath "$1")
  dpkg-query -S "$file" 2> /dev/null || dpkg-query -S "${file#/usr}"
}

# record_packages ROOT FILE...: keeps the licenses, and the versions for vulnerability scanners.
record_packages() {
  local root=$1 file package
  shift
  mkdir -p "$root/var/lib/dpkg/status.d"
  for file in "$@"; do
    find_package "$file"
  done | grep -v '^diversion' | cut -d : -f 1 | sort -u | while read -r package; do
    dpkg-query -s "$package" > "$root/var/lib/dpkg/status.d/$package"
    # Debian's slim images may lack the file.
    [ ! -f "/usr/share/doc/$package/copyright" ] ||
      install -D -m 644 "/usr/share/doc/$package/copyright" "$root/usr/share/doc/$package/copyright"
  done
}

is_foreign_gcc_runtime() {
  [[ $1 == */libstdc++.so.6 || $1 == */libgcc_s.so.1 ]] && ! find_package "$1" &> /dev/null
}

# install_gcc_runtime ROOT LIBRARY: for a compiler that is not Debian's. The image has no
# ld.so.cache, so the library goes where the loader looks by default.
install_gcc_runtime() {
  local root=$1 library=$2 version
  version=$(readelf -p .comment "$library" | grep -oP 'GCC: \(.*\) \K[\d.]+' | sort -V | tail -n 1)
  install -s "$library" "$root/usr/lib/"
  install -D -m 644 {,"$root"}/usr/share/common-licenses/GPL-3
  sed "s/@GCC_VERSION@/$version/" deploy/deb/gcc-runtime.copyright |
    install -D -m 644 /dev/stdin "$root/usr/share/doc/naru/gcc-runtime.copyright"
}

# sh and timeout are for the Helm chart's start script and its hook before a stop.
assemble() {
  local root=$1 bin=${2:-build/release/bin} helpers=(/usr/bin/dash /usr/bin/timeout) file libraries
  local packaged=()
  umask 022
  mkdir -p "$root"/{etc/naru/conf.d,usr/bin,usr/lib,usr/lib64,run,var/lib,dev,proc,sys}
  for file in bin lib lib64; do ln -s "usr/$file" "$root/$file"; done
  install -s "$bin/narud" "$bin/naru" "${helpers[@]}" "$root/usr/bin/"
  ln -s dash "$root/usr/bin/sh"
  mapfile -t libraries < <(ldd "$bin/narud" "$bin/naru" "${helpers[@]}" |
    grep -oP '^\s.*?\K/\S+' | sort -u)
  for file in "${libraries[@]}"; do
    if is_foreign_gcc_runtime "$file"; then
      install_gcc_runtime "$root" "$file"
    else
      install -D "$file" "$root$file"
      packaged+=("$file")
    fi
  done
  record_packages "$root" "${helpers[@]}" "${packaged[@]}" /usr/share/zoneinfo/Etc/UTC
  # For the time_zone of rules, which may be an old name.
  if [ ! -e /usr/share/zoneinfo/US/Pacific ]; then
    echo "image.sh: the old names of time zones are missing; install tzdata-legacy" >&2
    exit 1
  fi
  mkdir -p "$root/usr/share"
  cp -a /usr/share/zoneinfo "$root/usr/share/"
  rm -rf "$root"/usr/share/zoneinfo/{localtime,posix,right}

  install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/ca-certificates.crt"
  mkdir -p "$root/usr/lib/ssl"
  ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"
  echo "naru:x:$user_id:$user_id::/var/lib/naru:/bin/sh" > "$root/etc/passwd"
  echo "naru:x:$user_id:" > "$root/etc/group"
  echo "hosts: files dns" > "$root/etc/nsswitch.conf"
  install -d -m 1777 "$root/tmp"
  install -d -o $user_id -g $user_id -m 750 "$root/var/lib/naru" "$root/run/naru"
  install -m 644 deploy/container/{naru.conf,acl} "$root/etc/naru/"
  install -g $user_id -m 640 /dev/null "$root/etc/naru/passwords"
  install -D -m 644 LICENSE "$root/usr/share/doc/naru/copyright"
}

case ${1:-} in
  packages) install_debian_packages deploy/packages.txt <(echo ca-certificates) ;;
  compile) compile ;;
  assemble) assemble "${2:?assemble needs a directory}" "${3:-}" ;;
  *) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' deploy/container/image.sh; exit 2 ;;
esac
