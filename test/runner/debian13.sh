#!/usr/bin/env bash
# Runs a command as root in a copy of this checkout, inside a Debian 13 chroot.
#
#   test/runner/debian13.sh [--fresh] COMMAND...
#
# The chroot is build/debian13. It is made when it is missing, or with --fresh. It has a minimal
# system and ccache, so Naru's own scripts must install everything else. The mounts and processes
# of a run are in namespaces of their own, and end with it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
chroot=$PWD/build/debian13

create_chroot() {
  rm -rf --one-file-system "$chroot"
  mkdir -p build
  mmdebstrap --quiet --variant=apt --include=ca-certificates,ccache,dpkg-dev,file trixie "$chroot"
  printf '#!/bin/sh\nexit 101\n' > "$chroot/usr/sbin/policy-rc.d"  # Packages start no services.
  chmod +x "$chroot/usr/sbin/policy-rc.d"
  # Reach the package registries as this machine does.
  cp -L /etc/hosts /etc/resolv.conf "$chroot/etc/"
  cp -RL /usr/local/share/ca-certificates "$chroot/usr/local/share/"
  chroot "$chroot" update-ca-certificates > /dev/null
}

# Unchanged files keep their time in the copy, so its build stays incremental.
copy_checkout() {
  mkdir -p "$chroot/naru"
  rsync --recursive --links --perms --checksum --delete --exclude /build --exclude /var \
    ./ "$chroot/naru/"
}

if [ "${1:-}" = --inside ]; then
  shift
  mount --rbind "$chroot" "$chroot"  # Tests that unshare their mounts need / to be a mount point.
  mount -t proc proc "$chroot/proc"
  mount --rbind /dev "$chroot/dev"
  mount --rbind /sys "$chroot/sys"
  chroot "$chroot" env --chdir=/naru -i HOME=/root LANG=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin \
    NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt "$@"
  exit
fi

if [ "${1:-}" = --fresh ]; then
  shift
  create_chroot
fi
[ -x "$chroot/usr/sbin/policy-rc.d" ] || create_chroot
copy_checkout
exec unshare --mount --pid --fork --kill-child "$PWD/test/runner/debian13.sh" --inside "$@"
