#!/usr/bin/env bash
# The steps of install_script_test.py. They run as root in a throwaway system, with a network of its
# own. The first failing command ends them.
set -euxo pipefail
cd /naru-test
trap 'cat /run/narud.log' ERR
config=/etc/naru/naru.conf
unit=/usr/local/lib/systemd/system/naru.service

fails_with() {  # fails_with TEXT COMMAND...
  if "${@:2}" > /naru-test/output 2>&1; then return 1; fi
  grep -- "$1" /naru-test/output
}
has_owner() { [ "$(stat -c '%U:%G %a' "$1")" = "$2" ]; }
has_records() { [ "$(naru stream tail telemetry | wc -l)" -eq "$1" ]; }
publish() { naru pub -q 1 -t vehicles/car1/telemetry -m '{"speed":1}'; }
fingerprint() { find /var/lib/naru /etc/naru -type f -exec sha256sum {} + | sort; }

# Stands in for systemd: it runs the unit's ExecStart as the unit's user.
mkdir -p /run/systemd/system /usr/local/sbin
cat > /usr/local/sbin/systemctl << END
#!/bin/bash
stop() {
  [ -e /run/pid ] && kill \$(< /run/pid) || return 0
  while grep -qs 'State:.[^Z]' /proc/\$(< /run/pid)/status; do sleep 0.1; done
  rm /run/pid
}
case "\$*" in
  *is-enabled*) [ -e /run/enabled ] ;;
  *is-active*) [ -e /run/pid ] ;;
  *disable*--now*) rm -f /run/enabled; stop ;;
  *enable*) touch /run/enabled ;;
  stop*) stop ;;
  restart*)
    stop
    install -d -o naru -g naru -m 750 /run/naru
    setpriv --reuid naru --regid naru --init-groups \$(sed -n 's/^ExecStart=//p' $unit) &> /run/narud.log &
    until naru health; do kill -0 \$! || exit 1; sleep 0.1; done
    echo \$! > /run/pid ;;
esac
END
chmod +x /usr/local/sbin/systemctl

# The service's user must be able to run what root has unpacked with a strict umask.
mkdir first
(umask 077 && tar -xf naru-*.tar.gz --no-same-permissions --strip-components=1 -C first)
cp -a first next
echo '# a later default' >> next$config

: An archive of another architecture is refused, although the kernel might run it
cp -a first foreign
printf '\x28\x00' | dd of=foreign/bin/narud bs=1 seek=18 conv=notrunc
fails_with 'this archive is for armhf, but' foreign/install.sh
[ ! -e /opt/naru ]

: A first installation
chmod -R go+rX first
fails_with 'run this as root' setpriv --reuid 65534 --regid 65534 --clear-groups first/install.sh
chmod -R go-rwx first
first/install.sh
[ -e /run/enabled ]
has_owner /var/lib/naru 'naru:naru 750'
has_owner /etc/naru 'root:naru 750'
[[ $(getent passwd naru) == *:/var/lib/naru:*/nologin ]]
zgrep -q NARUD /usr/local/share/man/man8/narud.8.gz
[ -f "$(grep -o '/usr/.*configuration.md' $config)" ]
[ -x "$(sed -n 's/^ExecReload=\([^ ]*\).*/\1/p' $unit)" ]
publish
has_records 1
fails_with 'install.sh --remove' sh preinst install

: An upgrade replaces an unedited configuration, and restarts the service
before=$(< /run/pid)
next/install.sh
grep 'a later default' $config
[ "$(< /run/pid)" != "$before" ]
has_records 1

: An upgrade keeps an edited configuration
echo '# mine' >> $config
cp $config edited
first/install.sh | grep "kept $config"
cmp $config edited
publish
has_records 2

: An upgrade that could not start changes nothing
before=$(< /run/pid)
echo 'nonsense 1' > /etc/naru/conf.d/wrong.conf
fails_with 'nothing was changed' next/install.sh
cmp first$config /opt/naru$config
[ "$(< /run/pid)" = "$before" ]
(umask 077 && echo secret | naru passwd /etc/naru/unreadable car1)
chown root: /etc/naru/unreadable && chmod 600 /etc/naru/unreadable
echo 'password_file /etc/naru/unreadable' > /etc/naru/conf.d/wrong.conf
fails_with /etc/naru/unreadable next/install.sh
[ "$(< /run/pid)" = "$before" ]
[ ! -e /opt/naru.new ]
fails_with 'because of its configuration' next/install.sh --no-check
cmp next$config /opt/naru$config
rm /etc/naru/conf.d/wrong.conf

: An upgrade leaves a disabled service alone
systemctl disable --now naru
/opt/naru/install.sh | grep 'the service is disabled'
[ ! -e /run/enabled ]
[ ! -e /run/pid ]

: A removal keeps the data and the configuration
before=$(fingerprint)
/opt/naru/install.sh --remove
[ ! -e /opt/naru ]
[ -z "$(find /usr/local/{bin,lib/systemd,share} -name 'naru*')" ]
[ "$(fingerprint)" = "$before" ]
fails_with 'not installed' first/install.sh --remove

: A taken port is explained
first/bin/narud --data /tmp/other &> /dev/null &
until first/bin/naru --socket /tmp/other/naru.sock health; do sleep 0.1; done
fails_with "port 1883 is taken by narud (process $!)" first/install.sh
kill $!
wait $!
/opt/naru/install.sh
has_records 2
/opt/naru/install.sh --remove

: A package that could purge the data is in the way
printf '\nPackage: naru\nStatus: deinstall ok config-files\nVersion: 0.4.0-1\nArchitecture: all\n' \
  >> /var/lib/dpkg/status
fails_with 'apt purge naru' first/install.sh
[ ! -e /opt/naru ]
set +x
echo all steps passed
