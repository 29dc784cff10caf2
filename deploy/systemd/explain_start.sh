#!/bin/sh
# Prints why naru.service did not start, and the remedy. The package's postinst and the archive's
# install.sh call it as root, as PREFIX/lib/naru/explain-start.
set -u
prefix=$(cd "$(dirname "$0")/../.." && pwd)
narud=$prefix/bin/narud
config=/etc/naru/naru.conf

# listener_of PORT: prints "mosquitto (process 812)", or nothing if the TCP port is free.
listener_of() {
  inode=$(cat /proc/net/tcp /proc/net/tcp6 2> /dev/null |
    awk -v port="$(printf ':%04X' "$1")" '$4 == "0A" && $2 ~ port "$" { print $10; exit }')
  [ -n "$inode" ] || return 0
  fd=$(find /proc/[0-9]*/fd -lname "socket:\[$inode\]" -print -quit 2> /dev/null || true)
  pid=${fd#/proc/}
  pid=${pid%%/*}
  if [ -n "$pid" ]; then
    echo "$(cat "/proc/$pid/comm") (process $pid)"
  else
    echo "another program"
  fi
}

if ! problems=$(setpriv --reuid naru --regid naru --init-groups -- \
  "$narud" --check -c "$config" 2>&1); then
  echo "naru: narud was not started, because of its configuration:"
  echo "$problems"
  echo "naru: correct it, then run: systemctl start naru"
  exit
fi
for port in $("$narud" --dump -c "$config" 2> /dev/null |
  sed -n 's/^listener \([1-9][0-9]*\).*/\1/p' | sort -u); do
  owner=$(listener_of "$port")
  case $owner in
    "" | *"(process $(systemctl show --property MainPID --value naru.service))") continue ;;
    narud*) remedy="kill that process, which may belong to a demo" ;;
    mosquitto*) remedy="stop it (systemctl disable --now mosquitto)" ;;
    *) remedy="stop it" ;;
  esac
  # The unit would keep retrying, and take the port when its owner restarts.
  systemctl stop naru.service > /dev/null 2>&1
  echo "naru: narud was not started: port $port is taken by $owner."
  echo "naru: $remedy, or give narud another port: a line 'listener PORT' in $config."
  echo "naru: then: systemctl start naru"
  echo "naru: to import mosquitto's sessions, see $prefix/share/doc/naru/guide/from-mosquitto.md"
  exit
done
echo "naru: narud was not started; why: journalctl -u naru; then: systemctl start naru"
