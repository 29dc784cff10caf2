# shellcheck shell=bash
# The Debian release to build for: 13, because the cross compilers of Debian 12 are too old. Sourced
# by build.sh and test.sh, after ../packages.sh.

suite=trixie
mirror=${NARU_PI_MIRROR:-http://deb.debian.org}

# enter_debian13 CHECKOUT COMMAND...: returns if this machine has Debian 13. Otherwise runs the
# command in a chroot of it, and exits. A compiler needs the libraries of its own release.
enter_debian13() {
  local checkout=$1 chroot=$1/build/pi/host
  ! grep -qx "VERSION_CODENAME=$suite" /etc/os-release || return 0
  shift
  if [ ! -d "$chroot$checkout" ]; then
    command -v mmdebstrap > /dev/null || as_root apt-get install -y -qq mmdebstrap || exit
    mkdir -p "${chroot%/*}"
    as_root rm -rf --one-file-system "$chroot"
    as_root mmdebstrap --quiet --variant=apt --include=g++,dpkg-dev,file \
      "$suite" "$chroot" "$mirror/debian" || exit
    as_root mkdir -p "$chroot$checkout"
  fi
  as_root cp -L /etc/hosts /etc/resolv.conf "$chroot/etc/"
  # shellcheck disable=SC2016  # The inner shell expands them.
  as_root env NARU_PI_MIRROR="$mirror" unshare --mount sh -ec '
    mount --bind "$2" "$1$2"; mount --rbind /dev "$1/dev"; mount --rbind /proc "$1/proc"
    chroot=$1; shift 2; exec chroot "$chroot" "$@"' sh "$chroot" "$checkout" "$@"
  exit
}
