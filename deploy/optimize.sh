#!/usr/bin/env bash
# deploy/optimize.sh: builds the programs into build/optimized, with link-time and profile-guided
# optimization, and narud with mimalloc. `deploy/release.sh --optimize` calls it.
#
#   deploy/optimize.sh [TARGET...]
#
# It builds a narud that counts, runs test/bench/train.py on it, and then builds narud and these
# CMake targets with the counts. So it serves only the architecture of this machine.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
case ${1:-} in
  --help | -h) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
  -*) echo "optimize.sh: there is no option $1; see --help" >&2; exit 2 ;;
esac
cd "$root"
# shellcheck source=deploy/build_jobs.sh
source deploy/build_jobs.sh
# shellcheck source=deploy/packages.sh
source deploy/packages.sh
build=$root/build/optimized
install_debian_packages <(echo libmimalloc-dev)
test/run.sh --install  # The load uses the harness of the tests.

build_with_profile() {
  cmake --preset release -B "$build" -Wno-dev -DNARU_PROFILE="$1"
  cmake --build "$build" --parallel "$(build_jobs)" --target "${@:2}"
}

# The load must not add its own counts to the libraries that it shares with narud.
[ -f build/release/build.ninja ] || cmake --preset release -Wno-dev
cmake --build --preset release --parallel "$(build_jobs)" --target naru naru_fleet_load

build_with_profile generate narud
find "$build" -name '*.gcda' -delete
NARUD=$build/bin/narud NARU=$root/build/release/bin/naru build/venv/bin/python3 test/bench/train.py
if [ -z "$(find "$build" -name '*.gcda' -print -quit)" ]; then
  echo "optimize.sh: narud has written no profile" >&2
  exit 1
fi
build_with_profile use narud "$@"
