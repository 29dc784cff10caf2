#!/usr/bin/env bash
# deploy/pi/build.sh: builds Naru for a Raspberry Pi on a larger machine with Debian.
#
#   deploy/pi/build.sh [--no-install] [--jobs N] [arm64 | armhf] [TARGET...]
#
#   arm64         64-bit systems, the Pi 3 and later (the default)
#   armhf         32-bit systems, ARMv7: the Pi 2 and later
#   TARGET...     what to build (by default narud, naru and the package; tests: naru_unit)
#   --no-install  the cross compiler and qemu-user are there already
#   --jobs N      how many compilers at a time (by default as many as cores and memory allow)
#   --help        this text
#
# The libraries are Debian 13's own for that architecture: they are downloaded and unpacked below
# build/pi, nothing of them is installed. Programs: build/pi/ARCH/bin, package:
# build/pi/ARCH/packages. Root, or sudo, is needed to install the compiler, and on Debian 12 for a
# chroot of Debian 13.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/deploy/build_jobs.sh"
source "$root/deploy/packages.sh"
source "$root/deploy/pi/release.sh"
install=1 arch=arm64 jobs=$(build_jobs) targets=() arguments=("$@")
while [ $# -gt 0 ]; do
  case $1 in
    arm64 | armhf) arch=$1 ;;
    --no-install) install=0 ;;
    --jobs) jobs=${2:?--jobs needs a number}; shift ;;
    --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    -*) echo "build.sh: there is no option $1; see --help" >&2; exit 2 ;;
    *) targets+=("$1") ;;
  esac
  shift
done
case $arch in
  arm64) triplet=aarch64-linux-gnu ;;
  armhf) triplet=arm-linux-gnueabihf ;;
esac
# deploy/archive/build.py strips the programs outside the chroot.
[ "$install" -eq 0 ] || install_debian_packages <(echo "binutils-$triplet") > /dev/null
enter_debian13 "$root" "$root/deploy/pi/build.sh" "${arguments[@]}"
build=$root/build/pi/$arch
sysroot=$build-sysroot
database=$sysroot/var/lib/dpkg
apt=$build-apt
step=0
next_step() {
  step=$((step + 1))
  printf '[%d/4] %s: %s\n' "$step" "$arch" "$*"
}

install_tools() {
  install_debian_packages <(printf '%s\n' "g++-$triplet" qemu-user cmake ninja-build pkg-config) \
    > /dev/null
}

# The libraries of deploy/packages.txt and what the tests want of them.
wanted_packages() {
  local lines
  mapfile -t lines < <(sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/-dev$/!d' "$root/deploy/packages.txt")
  choose_packages "${lines[@]}" 'libcatch2-dev|catch2' libbenchmark-dev libpaho-mqtt-dev \
    "libstdc++-$("$triplet-g++" -dumpversion)-dev"
}

# apt with lists of its own, for that architecture, as if nothing were installed.
apt_there() {
  apt-get -qq -o APT::Architecture="$arch" -o APT::Architectures="$arch" \
    -o Dir::State="$apt/state" -o Dir::State::status="$apt/status" -o Dir::Cache="$apt/cache" \
    -o Dir::Etc::SourceList="$apt/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o APT::Sandbox::User="$(id -un)" -o Binary::apt-get::APT::Keep-Downloaded-Packages=true "$@"
}

# Links that begin at the root would lead out of it.
make_links_relative() {
  local link
  find "$sysroot" -type l -lname '/*' -print0 | while IFS= read -r -d '' link; do
    ln -sfnr "$sysroot$(readlink "$link")" "$link"
  done
}

# Enters the package in the sysroot's own dpkg database, so that dpkg-query finds a file's package.
record_package() {
  { dpkg-deb -f "$1" Package Source Version Architecture Maintainer Description
    printf 'Status: install ok installed\n\n'; } >> "$database/status"
  dpkg-deb --fsys-tarfile "$1" | tar -t | sed -e 's|^\./$|/.|' -e 's|^\./|/|' -e 's|/$||' \
    > "$database/info/$(dpkg-deb -f "$1" Package).list"
}

make_sysroot() {
  local deb done_for=$database/packages.txt
  if wanted_packages | cmp -s - "$done_for"; then return; fi
  rm -rf "$sysroot"
  mkdir -p "$database/info" "$apt"/{state/lists/partial,cache/archives/partial}
  touch "$apt/status"
  local key=/usr/share/keyrings/debian-archive-keyring.gpg
  cat > "$apt/sources.list" << END
deb [signed-by=$key] $mirror/debian $suite main
deb [signed-by=$key] $mirror/debian $suite-updates main
deb [signed-by=$key] $mirror/debian-security $suite-security main
END
  echo "      downloading"
  apt_there update --error-on=any  # An archive ships these libraries, so it needs their fixes.
  apt_there autoclean
  # shellcheck disable=SC2046  # Names without blanks.
  apt_there install --download-only --no-install-recommends -y $(wanted_packages) > /dev/null
  echo "      unpacking $(ls "$apt/cache/archives" | grep -c '\.deb$') packages"
  for deb in "$apt"/cache/archives/*.deb; do
    dpkg-deb -x "$deb" "$sysroot"
    record_package "$deb"
  done
  [ -e "$sysroot/lib" ] || ln -s usr/lib "$sysroot/lib"  # Debian 13 has a merged /usr.
  make_links_relative
  wanted_packages > "$done_for"
}

configure() {
  [ -f "$build/build.ninja" ] && return
  cmake -S "$root" -B "$build" -G Ninja --toolchain "$root/deploy/pi/toolchain.cmake" \
    -DNARU_PI="$arch" -DNARU_PI_SYSROOT="$sysroot" -DCMAKE_BUILD_TYPE=Release
}

# The packages of the libraries that the programs load, as dpkg-shlibdeps would name them: it knows
# those of this machine only. Their names carry the versions of their interfaces.
depends() {
  "$triplet-objdump" -p "$build/bin/narud" "$build/bin/naru" | awk '/NEEDED/ {print $2}' |
    sort -u | while read -r name; do dpkg-query --admindir="$database" -S "*/$name" | cut -d : -f 1
  done | sort -u | sed -e "s/^libc6$/& (>= $(getconf GNU_LIBC_VERSION | cut -d ' ' -f 2))/" \
    -e "s/^libstdc++6$/& (>= $("$triplet-g++" -dumpversion))/" |
    sed -e ':all;N;$!ball;s/\n/, /g'
}

make_package() {
  local out=$build/packages
  mkdir -p "$out"
  (
    umask 022
    cpack --config "$build/CPackConfig.cmake" -G DEB -B "$out" \
      -D CPACK_DEBIAN_PACKAGE_ARCHITECTURE="$arch" -D CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF \
      -D CPACK_DEBIAN_PACKAGE_DEPENDS="adduser, tzdata, tzdata-legacy, $(depends)" \
      > "$out/cpack.log" 2>&1
  ) || { cat "$out/cpack.log" >&2; exit 1; }
  rm -rf "$out/_CPack_Packages"
  ls -t "$out"/naru_*"_$arch.deb" | head -n 1
}

next_step "the cross compiler"
[ "$install" -eq 0 ] || install_tools
next_step "libraries of Debian for it"
make_sysroot
next_step "building"
configure > "$build.log" 2>&1 || { cat "$build.log" >&2; exit 1; }
if [ "${#targets[@]}" -gt 0 ]; then
  ninja -C "$build" -j "$jobs" "${targets[@]}"
  exit
fi
ninja -C "$build" -j "$jobs" narud naru naru_drill naru_package_files
next_step "the package"
make_package
