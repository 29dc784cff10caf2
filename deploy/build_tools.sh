# shellcheck shell=bash
# Installs the tools that Debian lacks into build/, from PyPI, npm and conda-forge. Each step does
# nothing if its list has not changed. Source it in the repository's root, and set PYTHON and the
# directory LOGS.

# install_python_packages REQUIREMENTS DIRECTORY [PIP OPTION...]: a compiled package fits only one
# version of Python, so another version installs them again.
install_python_packages() {
  local from=$1 to=$2 wanted
  shift 2
  wanted=$("$PYTHON" --version && cat "$from") || return 1
  [ "$(cat "$to/.of" 2> /dev/null)" != "$wanted" ] || return 0
  echo "installing: $from"
  rm -rf "$to" &&
    "$PYTHON" -m pip install --target "$to" --only-binary :all: "$@" -r "$from" \
      > "$LOGS/pip.log" 2>&1 && echo "$wanted" > "$to/.of"
}

# install_node_packages SOURCE DIRECTORY: SOURCE has package.json and its lock file.
install_node_packages() {
  local from=$1 to=$2
  cmp -s "$from/package-lock.json" "$to/node_modules/.package-lock.of" && return 0
  echo "installing: $from/package.json"
  rm -rf "$to" && mkdir -p "$to" && cp "$from/package.json" "$from/package-lock.json" "$to/" &&
    (cd "$to" && npm ci --ignore-scripts --no-audit --no-fund) > "$LOGS/npm.log" 2>&1 &&
    cp "$from/package-lock.json" "$to/node_modules/.package-lock.of"
}

# install_conda_packages DIRECTORY PACKAGE...: for programs that Debian does not have. One of them
# is the Python of the tests, so the installer runs on Debian's.
install_conda_packages() {
  local to=$PWD/$1 PYTHON=/usr/bin/python3
  shift
  [ "$(cat "$to/.of" 2> /dev/null)" != "$*" ] || return 0
  install_python_packages deploy/conda_requirements.txt build/rattler --no-deps || return 1
  echo "installing: $*"
  rm -rf "$to" && PYTHONPATH=build/rattler "$PYTHON" deploy/conda_install.py "$to" "$@" \
    > "$LOGS/conda.log" 2>&1 && echo "$*" > "$to/.of"
}

install_deployment_tools() {
  command -v helm > /dev/null && command -v docker-compose > /dev/null && return 0
  install_conda_packages build/conda kubernetes-helm=4.2.0 docker-compose
}
