# shellcheck shell=bash
# Installs what the tests need: Debian packages, and into build/ the packages of other registries.
# Sourced by test/run.sh. Each step does nothing if its list has not changed.

# shellcheck source=deploy/packages.sh
source deploy/packages.sh
# shellcheck source=deploy/build_tools.sh
source deploy/build_tools.sh

# install_test_packages LIST...
install_test_packages() {
  local service missing
  mapfile -t missing < <(missing_packages "$@" | sort -u)
  if command -v npm > /dev/null; then  # The nodejs package of Node's makers contains it.
    mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vxE 'npm|')
  fi
  if command -v go > /dev/null; then
    mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vxE 'golang-go|')
  fi
  [ "${#missing[@]}" -gt 0 ] || return 0
  echo "installing: ${missing[*]}"
  # The tests start these on free ports. Debian would start them on their default ports.
  for service in mosquitto haproxy nginx prometheus influxdb pgbouncer postgresql; do
    if [[ " ${missing[*]} " == *" $service"* ]] && [ -d /run/systemd/system ]; then
      as_root systemctl mask "$service.service"
    fi
  done
  # The tests run SWUpdate without its services, one of which reboots the machine after an update.
  if [[ " ${missing[*]} " == *" swupdate "* ]] && [ -d /run/systemd/system ]; then
    as_root systemctl mask swupdate.service swupdate.socket swupdate-progress.service
  fi
  install_debian_packages <(printf '%s\n' "${missing[@]}") > "$LOGS/install.log" 2>&1
}

# is_at_least VERSION COMMAND...: true if the first version that the command prints is no lower.
is_at_least() {
  local found
  found=$("${@:2}" 2> /dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1)
  [ -n "$found" ] && printf '%s\n' "$1" "$found" | sort --version-sort --check=quiet
}

# link_programs DIRECTORY PROGRAM...: puts only these on the PATH. A directory of conda-forge also
# has programs such as openssl, which would hide Debian's.
link_programs() {
  local program
  for program in "${@:2}"; do ln -sf "$PWD/$1/bin/$program" "$VENV/bin/" || return 1; done
  hash -r
}

install_python() {
  local python wanted
  python=python$(< .python-version) wanted=$(cat .python-version test/requirements.txt)
  [ -x "$PYTHON" ] && [ "$(cat "$VENV/.of" 2> /dev/null)" = "$wanted" ] && return 0
  rm -rf "$VENV" && hash -r
  if ! "$python" -c 'import ensurepip' 2> /dev/null; then
    install_conda_packages build/cpython "python=$(< .python-version)" || return 1
    python=build/cpython/bin/$python
  fi
  echo "installing: test/requirements.txt"
  { "$python" -m venv "$VENV" &&
      "$PYTHON" -m pip install --only-binary :all: --no-deps -r test/requirements.txt
  } > "$LOGS/pip.log" 2>&1 && echo "$wanted" > "$VENV/.of"
}

# It trusts the same CAs as Debian's Java.
install_java() {
  is_at_least 25 java --version && return 0
  install_conda_packages build/java openjdk=25 && link_programs build/java java &&
    ln -sf /etc/ssl/certs/java/cacerts build/java/lib/jvm/lib/security/
}

# Debian's Maven downloads the newer one.
install_maven() {
  is_at_least 3.10 mvn -B --version && return 0
  echo "installing: Maven"
  rm -rf build/maven && mvn -q -B dependency:copy -DoutputDirectory=build/maven \
    -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin > "$LOGS/maven.log" 2>&1 &&
    tar -xf build/maven/*.tar.gz -C build/maven --strip-components=1 && link_programs build/maven mvn
}

install_node() {
  is_at_least 26 node --version && return 0
  install_conda_packages build/node nodejs=26 && link_programs build/node node npm
}

# install_maven_packages POM DIRECTORY [MAVEN OPTION...]
install_maven_packages() {
  local from=$1 to=$2
  shift 2
  cmp -s <(cat "$from"; echo "$*") "$to/.of" && return 0
  echo "installing: $from into $to"
  rm -rf "$to" && mkdir -p "$to" && mvn -q -B -f "$from" "$@" validate \
    dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$PWD/$to" \
    > "$LOGS/maven.log" 2>&1 && { cat "$from"; echo "$*"; } > "$to/.of"
}

install_kafka() { install_maven_packages test/kafka/pom.xml "$@"; }

install_keycloak() {
  local archive=org.keycloak:keycloak-quarkus-dist:26.7.3:tar.gz
  [ "$(cat build/keycloak/.of 2> /dev/null)" = $archive ] && return 0
  echo "installing: Keycloak"
  rm -rf build/keycloak && mvn -q -B dependency:copy -Dartifact=$archive \
    -DoutputDirectory=build/keycloak > "$LOGS/maven.log" 2>&1 && echo $archive > build/keycloak/.of
}

install_linearizability_checker() {
  local from=test/linearizability to=$PWD/build/go
  cmp -s <(cat $from/*) "$to/.of" && return 0
  echo "installing: Porcupine"
  (cd $from && GOCACHE=$to/cache GOPATH=$to/path go build -buildvcs=false -modcacherw \
    -o "$to/linearizability") > "$LOGS/go.log" 2>&1 && cat $from/* > "$to/.of"
}

install_actionlint() { install_conda_packages build/actionlint actionlint; }

install_control_plane() {
  install_conda_packages build/control-plane kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd
}

install_sink_servers() {
  install_python_packages test/system/sinks/requirements.txt build/sinks --no-deps || return 1
  command -v minio > /dev/null || install_conda_packages build/minio minio-server=2025.01.20
}

install_aws_sdks() {
  install_python_packages test/system/aws_iot/requirements.txt build/aws_iot --no-deps &&
    install_maven_packages test/system/aws_iot/pom.xml build/aws_iot_java
}

install_for_basic_tests() {
  install_test_packages deploy/packages.txt test/basic_packages.txt && install_python &&
    install_java && install_maven && install_kafka build/kafka
}

install_for_all_tests() {
  install_test_packages test/packages.txt && install_node &&
    install_node_packages test/system/interop/mqttjs build/mqttjs &&
    install_node_packages test/system/dashboard/provider build/provider &&
    install_linearizability_checker &&
    install_python_packages test/system/requirements.txt build/python --no-deps &&
    install_python_packages test/system/api/requirements.txt build/schemathesis --no-deps &&
    install_python_packages test/system/clients/requirements.txt build/clients --no-deps &&
    tools/dashboard install > "$LOGS/npm.log" 2>&1 &&
    install_sink_servers && install_aws_sdks &&
    install_python_packages test/system/lorawan/requirements.txt build/lorawan --no-deps \
      --no-binary chirpstack-api
}

install_tools() {
  install_test_packages test/tool_packages.txt && install_deployment_tools &&
    install_actionlint && deploy/site/build.sh --install &&
    install_python_packages test/system/containers/requirements.txt build/kubernetes --no-deps &&
    install_python_packages tools/requirements.txt build/linters
}
