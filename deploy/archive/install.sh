#!/bin/sh
# install.sh: installs, upgrades or removes Naru as a service. Run it as root.
#
#   ./install.sh                    install this archive, or upgrade to it
#   ./install.sh --no-check         upgrade even if the configuration fails the check
#   /opt/naru/install.sh --remove   remove the programs and the service
#
# It copies the archive to /opt/naru, links the programs and the manual pages into /usr/local,
# creates the user naru and /etc/naru/naru.conf, and starts the systemd service. It never changes
# /var/lib/naru or a configuration that you have edited.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin

archive=$(cd "$(dirname "$0")" && pwd -P)
home=/opt/naru
config=/etc/naru/naru.conf
unit=/usr/local/lib/systemd/system/naru.service
backup_units="naru-backup.service naru-backup.timer"
# Each has a link of the same name below /usr/local.
linked="bin/narud bin/naru share/man/man1/naru.1.gz share/man/man8/narud.8.gz share/doc/naru
        share/bash-completion/completions/naru"

die() {
  echo "install.sh: $*" >&2
  exit 1
}

has_systemd() { [ -d /run/systemd/system ]; }

# Prints a file of the Debian package with this installation's paths.
relocate() { sed -e 's|/usr/bin/naru|/usr/local/bin/naru|' -e 's|/usr/share/|/usr/local/share/|' "$1"; }

# Prints the architecture of a program, from the field e_machine of its ELF header.
architecture_of() {
  case $(od -A n -t x1 -j 18 -N 2 "$1" | tr -d ' ') in
    3e00) echo amd64 ;;
    b700) echo arm64 ;;
    2800) echo armhf ;;
  esac
}

# A 32-bit system with a 64-bit kernel runs both kinds of programs by hand. But its systemd kills a
# service that is not of its own architecture.
check_architecture() {
  wanted=$(architecture_of /bin/sh) packed=$(architecture_of "$archive/bin/narud")
  [ -n "$wanted" ] || die "there is no archive for the architecture of this system's programs"
  [ "$packed" = "$wanted" ] ||
    die "this archive is for $packed, but this system's programs are $wanted; use the $wanted archive"
}

check_system() {
  check_architecture
  # Also a removed package would delete the data when it is purged.
  case $(dpkg-query -W -f '${Status}' naru 2> /dev/null || true) in
    '' | *not-installed) ;;
    *) die "this machine has the Debian package naru. Upgrade the package, or replace it:
  1. systemctl stop naru
  2. mv /var/lib/naru /var/lib/naru.kept; mv /etc/naru /etc/naru.kept
  3. apt purge naru
  4. mv /var/lib/naru.kept /var/lib/naru; mv /etc/naru.kept /etc/naru
  5. Run install.sh again." ;;
  esac
  [ ! -e $home ] || [ -e $home/.installed ] ||
    die "$home exists, and this script has not created it; move it away first"
  "$archive/bin/narud" --version > /dev/null ||
    die "this archive does not run here; this machine is $(uname -m)"
}

# An upgrade must not replace a running broker with one that cannot start.
check_configuration() {
  [ -e $home ] && [ -e $config ] || return 0
  problems=$(cd / && su -s /bin/sh naru -c "$home.new/bin/narud --check -c $config" 2>&1) ||
    die "nothing was changed, because the new release could not start:
$problems
Correct that. If the service has another user or environment than this check, use --no-check."
}

create_user() {
  id naru > /dev/null 2>&1 && return
  shell=$(command -v nologin || echo /bin/false)
  if command -v useradd > /dev/null; then
    grep -q '^naru:' /etc/group || groupadd --system naru
    useradd --system --gid naru --home-dir /var/lib/naru --no-create-home --shell "$shell" \
      --comment "Naru MQTT broker" naru
  else  # BusyBox
    grep -q '^naru:' /etc/group || addgroup -S naru
    adduser -S -D -H -G naru -h /var/lib/naru -s "$shell" -g "Naru MQTT broker" naru
  fi
}

# make_directory PATH OWNER: an existing directory stays as it is.
make_directory() { [ -d "$1" ] || { mkdir -p "$1" && chown "$2" "$1" && chmod 750 "$1"; }; }

# Call it before replace_programs: it compares with the default of the installed release.
install_configuration() {
  make_directory /etc/naru root:naru  # Passwords and keys are stored here.
  mkdir -p /etc/naru/conf.d
  [ -e /etc/naru/acl ] || cp $home.new/share/naru/acl /etc/naru/acl
  default=$(relocate "$archive$config")
  if [ ! -e $config ] || { [ -e $home ] && [ "$(relocate $home$config)" = "$(cat $config)" ]; }; then
    printf '%s\n' "$default" > $config
  else
    echo "kept $config; this release's default is $home$config"
  fi
}

# This step can fill the disk, so it changes nothing that is in use.
copy_archive() {
  trap 'rm -rf $home.new' EXIT
  rm -rf $home.new
  mkdir -p $home.new
  for each in bin etc lib share install.sh; do cp -RP "$archive/$each" $home.new/; done
  chmod -R u=rwX,go=rX $home.new
  chmod 755 $home.new/bin/* $home.new/lib/naru/naru-drill $home.new/lib/naru/explain-start \
    $home.new/lib/naru/runtime/loader/*  # Whatever the umask was when it was unpacked.
  : > $home.new/.installed
  sync
}

# The running broker keeps the files that it has open.
replace_programs() {
  rm -rf $home.old
  [ ! -e $home ] || mv $home $home.old
  mv $home.new $home
  rm -rf $home.old
}

link_files() {
  for each in $linked; do
    mkdir -p "$(dirname "/usr/local/$each")"
    ln -sfn "$home/$each" "/usr/local/$each"
  done
}

# An upgrade leaves a disabled service disabled.
install_unit() {
  is_new=yes
  [ ! -e $unit ] || is_new=no
  mkdir -p "$(dirname $unit)"
  relocate $home/lib/systemd/system/naru.service > $unit
  for each in $backup_units; do
    relocate "$home/lib/systemd/system/$each" > "$(dirname $unit)/$each"
  done
  has_systemd || return 0
  systemctl daemon-reload
  [ $is_new = no ] || systemctl --quiet enable naru.service
}

start_service() {
  if ! has_systemd; then
    echo "systemd is not running. Let your init system create /run/naru for the user naru, and run"
    echo "or restart this as that user: /usr/local/bin/narud -c $config"
  elif ! systemctl --quiet is-enabled naru && ! systemctl --quiet is-active naru; then
    echo "the service is disabled; to start it: systemctl enable --now naru"
  elif systemctl restart naru.service > /dev/null 2>&1; then
    echo "the service is running; see: sudo naru status"
  else
    $home/lib/naru/explain-start >&2
    exit 1
  fi
}

install_naru() {
  check_system
  create_user
  make_directory /var/lib/naru naru:naru
  make_directory /run/naru naru:naru
  copy_archive
  [ "$option" = --no-check ] || check_configuration
  install_configuration
  replace_programs
  link_files
  install_unit
  echo "installed $($home/bin/narud --version) in $home"
  start_service
}

remove_naru() {
  [ -e $home/.installed ] || die "Naru is not installed in $home"
  if has_systemd && [ -e $unit ]; then
    systemctl --quiet disable --now naru.service
    systemctl --quiet disable --now naru-backup.timer || true
  fi
  for each in $backup_units; do rm -f "$(dirname $unit)/$each"; done
  for each in $linked; do
    [ "$(readlink "/usr/local/$each")" != "$home/$each" ] || rm "/usr/local/$each"
  done
  rm -rf $unit $home
  if has_systemd; then systemctl daemon-reload; fi
  echo "removed Naru; kept /var/lib/naru, /etc/naru and the user naru"
}

option=$*
case $option in
  '' | --no-check) action=install_naru ;;
  --remove) action=remove_naru ;;
  --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "$0"; exit 0 ;;
  *) die "there is no option '$option'; see --help" ;;
esac
[ "$(id -u)" -eq 0 ] || die "run this as root. To try Naru without root, run: $archive/bin/naru demo"
$action
