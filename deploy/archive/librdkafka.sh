#!/usr/bin/env bash
# deploy/archive/librdkafka.sh DIRECTORY: builds Debian 13's librdkafka for this machine's libraries.
#
# An archive loads only its own librdkafka, and Debian 12's cannot log in to Kafka 4 with SCRAM.
# DIRECTORY gets librdkafka.so.1, librdkafka1.copyright and the library's line for versions.tsv.
set -euo pipefail
# shellcheck source=deploy/build_jobs.sh
source "$(dirname "${BASH_SOURCE[0]}")/../build_jobs.sh"
mkdir -p "$1"/{state/lists/partial,cache}
cd "$1"

apt_source() {
  apt-get -qq -o Dir::State="$PWD/state" -o Dir::Cache="$PWD/cache" \
    -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o APT::Sandbox::User="$(id -un)" "$@"
}

key=/usr/share/keyrings/debian-archive-keyring.gpg
cat > sources.list << END
deb-src [signed-by=$key] http://deb.debian.org/debian trixie main
deb-src [signed-by=$key] http://deb.debian.org/debian-security trixie-security main
END
apt_source update --error-on=any
rm -rf source ./*.dsc
apt_source source --download-only librdkafka
version=$(sed -n 's/^Version: //p' librdkafka_*.dsc | head -n 1)
line=$(printf 'librdkafka1\t%s\tlibrdkafka\t%s' "$version" "$version")
[ "$(cat version.tsv 2> /dev/null)" != "$line" ] || exit 0

dpkg-source --no-check --extract librdkafka_*.dsc source > /dev/null  # apt has checked it.
(
  cd source
  # Naru does not use Kerberos.
  ./configure --cc="$(command -v ccache || true) /usr/bin/gcc" --cxx=/usr/bin/g++ \
    --disable-debug-symbols --disable-gssapi \
    --enable-ssl --enable-curl --enable-zlib --enable-zstd --enable-lz4-ext &&
    make -C src -j "$(build_jobs)" librdkafka.so.1
) > build.log 2>&1 || { tail -n 50 build.log >&2; exit 1; }
strip -o librdkafka.so.1 source/src/librdkafka.so.1
cp source/debian/copyright librdkafka1.copyright
echo "$line" > version.tsv
