# shellcheck shell=bash
# Installs a package for a Pi in a new chroot, under qemu. Sourced by test.sh after release.sh.

# register_qemu MACHINE: lets the kernel run that machine's programs, as dpkg's scripts need.
register_qemu() {
  local formats=/proc/sys/fs/binfmt_misc rule=/usr/lib/binfmt.d/qemu-$1.conf
  [ -e "$formats/register" ] || as_root mount -t binfmt_misc binfmt_misc "$formats" || return
  [ -e "$formats/qemu-$1" ] || [ -e "$rule" ] ||
    as_root apt-get install -y -qq --no-install-recommends qemu-user-static > /dev/null || return
  [ -e "$formats/qemu-$1" ] || as_root cp "$rule" "$formats/register"
}

# install_package ARCH MACHINE PACKAGE DIRECTORY: the system gets only what the package
# depends on. Fails unless the service's user can then read the packaged configuration.
install_package() {
  register_qemu "$2" && as_root rm -rf --one-file-system "$4" &&
    as_root mmdebstrap --quiet --variant=essential --architectures="$1" --skip=check/qemu \
      --hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount --include="$3" \
      "${suite:?}" "$4" "${mirror:?}/debian" &&
    as_root chroot "$4" setpriv --reuid naru --regid naru --init-groups -- \
      narud --check -c /etc/naru/naru.conf
}
