#!/usr/bin/env bash
# deploy/agent/build.sh [DIRECTORY]: builds the package of naru-agent, for every architecture, and
# prints its path. It needs no compiler. The default directory is build/packages.
set -euo pipefail
umask 022
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
here=$root/deploy/agent
out=${1:-$root/build/packages}
version=$("$root/deploy/release.sh" --version)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/package

install -D -m 644 -t "$work/program/naru_agent" "$root"/tools/naru_agent/*.py
printf 'from naru_agent.__main__ import main\nraise SystemExit(main())\n' \
  > "$work/program/__main__.py"
mkdir -p "$out" "$tree/usr/bin" "$tree/etc/naru-agent/commands"
python3 -m zipapp "$work/program" --python /usr/bin/python3 --output "$tree/usr/bin/naru-agent"
chmod 755 "$tree/usr/bin/naru-agent"
install -m 644 -t "$tree/etc/naru-agent" "$here/agent.toml"
install -D -m 644 -t "$tree/usr/lib/systemd/system" "$here/naru-agent.service"
install -D -m 644 -t "$tree/usr/share/doc/naru-agent" "$root/deploy/guide/agent.md" \
  "$root/deploy/deb/copyright"
example=$tree/usr/share/doc/naru-agent/examples/swupdate
install -D -m 755 -t "$example" "$here"/swupdate/{install,install-as-root,version}
install -m 644 -t "$example" "$here"/swupdate/naru-swupdate.*
install -D -m 755 -t "$tree/DEBIAN" "$here/postinst" "$here/prerm"
echo /etc/naru-agent/agent.toml > "$tree/DEBIAN/conffiles"
cat > "$tree/DEBIAN/control" << END
Package: naru-agent
Version: $version
Architecture: all
Maintainer: $(sed -n '/^ -- /{s/^ -- \(.*>\).*/\1/p;q}' "$root/deploy/deb/changelog")
Depends: adduser, python3 (>= 3.11), python3-cryptography, python3-paho-mqtt (>= 1.6)
Section: net
Priority: optional
Description: device agent for the Naru MQTT broker
 Runs a device's commands at most once, and keeps its readings on disk until
 the broker has acknowledged them. It can also download and install firmware.
END
dpkg-deb --root-owner-group -Zxz --build "$tree" "$out" > /dev/null
echo "$out/naru-agent_${version}_all.deb"
