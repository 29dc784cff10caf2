#!/usr/bin/env bash
# deploy/site/build.sh: builds the guide as a site into build/site. A broken link fails it.
#
#   deploy/site/build.sh             install what is missing, and build
#   deploy/site/build.sh --install   only install
#
# It installs MkDocs and Mermaid into build/site-tools. If pip or npm is missing, it installs
# Debian's package, as root or with sudo.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
case $* in
  '' | --install) ;;
  *) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' deploy/site/build.sh; exit 2 ;;
esac

PYTHON=/usr/bin/python3
LOGS=build/test-logs
tools=build/site-tools
# shellcheck source=deploy/build_tools.sh
source deploy/build_tools.sh
# shellcheck source=deploy/packages.sh
source deploy/packages.sh

mkdir -p $LOGS
"$PYTHON" -c 'import pip' 2> /dev/null || install_debian_packages <(echo python3-pip)
# The nodejs package of Node's makers contains npm, and conflicts with Debian's npm.
command -v npm > /dev/null || install_debian_packages <(echo npm)
install_python_packages deploy/site/requirements.txt $tools/python --no-deps ||
  { cat $LOGS/pip.log >&2; exit 1; }
install_node_packages deploy/site $tools/node || { cat $LOGS/npm.log >&2; exit 1; }
[ "$*" != --install ] || exit 0

# The theme would advise against MkDocs 2, which requirements.txt excludes.
NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$tools/python:tools \
  "$PYTHON" -m mkdocs build --config-file deploy/site/mkdocs.yml
echo "open $PWD/build/site/index.html"
