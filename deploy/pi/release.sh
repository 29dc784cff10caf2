# shellcheck shell=bash
# Chooses the Debian release to build for. Sourced by build.sh and test.sh, after ../packages.sh.

own_release=$(sed -n 's/^VERSION_ID="\(.*\)"/\1/p' /etc/os-release)
mirror=${NARU_PI_MIRROR:-http://deb.debian.org}

suite_of() {
  case $1 in
    12) echo bookworm ;;
    13) echo trixie ;;
    *) echo "there is no build for release '$1'; use --debian 12 or 13" >&2; return 2 ;;
  esac
}

# enter_release RELEASE CHECKOUT COMMAND...: returns if this machine has that release. Otherwise
# runs the command in a chroot of it, and exits. A compiler needs the libraries of its own release.
enter_release() {
  local suite checkout=$2 chroot=$2/build/pi/debian$1/host
  suite=$(suite_of "$1") || exit
  [ "$1" != "$own_release" ] || return 0
  shift 2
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
