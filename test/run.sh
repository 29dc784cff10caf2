#!/usr/bin/env bash
# test/run.sh: installs what the tests need, builds, runs the tests and counts them.
#
#   test/run.sh [--all | --ci | --quick] [--only STAGE,...] [--install | --no-install]
#   test/run.sh --long [GROUP,...] [--only STAGE,...] [--install | --no-install]
#   test/run.sh --soak [MINUTES]
#   test/run.sh --list
#
#   (nothing)     unit tests, simulators, and real tests of MQTT, kills, failover, Kafka, commands
#   --all         also most other system tests, the dashboard's tests and power losses
#   --ci          the gate: more tests, the linters and -Werror; a skip fails it
#   --quick       the gate's source checks, release build, unit tests and system tests
#   --long        these groups of long tests, or all of them
#   --only        only these stages, in the gate's size or with --long in their full size
#   --soak        half load for an hour or for MINUTES: nothing may grow or be lost
#   --no-install  do not install packages
#   --install     only install the packages that the run needs
#   --list        list the stages and groups
#
# A run stops at the first stage that fails. The log of each stage is in build/test-logs.
# Exits with status 0 only if nothing failed.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2

# Name | description. test/runner/stages.sh has a function for each.
STAGES=(
  "tidy              | include directions, function sizes, Markdown files, the specification tables"
  "format            | clang-format of every C++ file"
  "lint              | clang-tidy, ruff, mypy and shellcheck of new files"
  "dashboard         | Prettier, tsc and ESLint, also of the examples; the bundle matches its source"
  "site              | the guide builds into a site without a broken link; Chromium uses it"
  "build-release     | the release build; with --ci, a warning is an error"
  "build-basic       | the part of the release build that a run without an option needs"
  "fuzz-targets      | the fuzz targets compile"
  "unit              | unit tests"
  "simulator         | one node's cores, from seeds"
  "cluster-simulator | the cores of several nodes, whose links break"
  "replica-simulator | replicated nodes, whose leaders change and whose disks are lost"
  "operator-simulator | lost majorities, cut links and wrong clocks, and an operator who follows advice"
  "fleet-simulator   | weeks of a small fleet, from the car to the sink and back"
  "fleet-years       | whole years of such a fleet"
  "planted-faults    | the checkers find each fault that is planted on purpose"
  "basic-system      | mosquitto's clients, commands, a cluster that loses a node, and Kafka"
  "system            | real clients against the real broker"
  "system-rest       | the system tests that take too long for the gate"
  "raft-node         | the MQTT and command tests on a replicated cluster of one node"
  "whole-fleet       | all features together, with kills, against a model"
  "aging             | a home and a replicated fleet, for 400 days of a fast clock"
  "browser           | Chromium drives each page of the dashboard"
  "keycloak          | staff sign in at a real Keycloak"
  "deployment        | the image, the Helm chart, the alert rules and the Grafana dashboard"
  "archive           | the release archive: unpacked, in an empty root, and installed"
  "archive-arm64     | the same for arm64 under qemu-user"
  "kill-loop         | kill -9 under load loses nothing acknowledged"
  "power-loop        | the same when all unsynced data is lost"
  "kafka             | sinks and sources against a real Kafka"
  "kafka4            | the same against Kafka 4"
  "sinks             | the other sinks against MinIO, PostgreSQL, InfluxDB, moto and OpenSearch"
  "faults            | network and process faults in namespaces; part 2 is unreplicated"
  "proxy-faults      | the same faults through a proxy"
  "replica-faults    | a replicated cluster, with such faults and lost disks in a random order"
  "upgrade           | clusters of 0.5.0 are upgraded node by node under load, and go back"
  "releases          | the system tests of 0.5.0, unchanged, against today's programs"
  "demo              | deploy/run.sh --once, naru demo and deploy/cluster.sh --once"
  "build-asan        | narud with AddressSanitizer and UBSan"
  "system-asan       | system tests not marked flood or heavy, on one shard, with hops as bytes"
  "whole-fleet-asan  | the whole-fleet test under them"
  "unit-asan         | unit tests under them"
  "floods-asan       | floods, storms and the tests marked heavy under them, one at a time"
  "sinks-asan        | the gate's tests of sinks under them"
  "build-tsan        | narud with ThreadSanitizer"
  "unit-tsan         | unit tests of mailbox, routes and committer under it"
  "system-tsan       | system tests not marked flood or heavy, on two shards"
  "floods-tsan       | floods, storms and the tests marked heavy under it, one at a time"
  "sinks-tsan        | the gate's tests of sinks under it"
  "build-fuzz        | the fuzz targets"
  "fuzz              | each fuzz target for a while"
  "deviations        | the tests find each deviation from MQTT that is planted on purpose"
  "measures          | the bounds on time and memory"
  "floods            | floods and storms, with their bounds"
  "instructions      | instructions per message against the recorded values"
  "counts            | allocations, copied bytes and idle wake-ups against the recorded values"
  "core-bench        | prints the cost of single steps inside the cores"
  "card              | what profile pi writes to a block device"
  "pi-arm64          | the arm64 build, with unit tests and messages under qemu-user"
  "pi-armhf          | the same for armhf"
  "pi                | both of them"
  "debian13-tools    | the gate's packages in a new Debian 13 chroot; the installed tools start"
  "debian13-install  | deploy/run.sh --once, test/run.sh and the package in a new Debian 13 chroot"
  "debian13-gate     | the gate in that chroot"
  "debian13-kafka    | Kafka's edge cases with that chroot's librdkafka"
  "image             | the Dockerfile's steps in a new Debian 13 chroot"
  "buildah           | Buildah builds the Dockerfile and runs the commands of containers.md"
  "kubernetes        | the commands of kubernetes.md against a real API server; pods with IPv6"
  "soak              | half load, with one line of figures a minute"
)

SOURCE_CHECKS="tidy format lint dashboard site"
SIMULATORS="simulator cluster-simulator replica-simulator operator-simulator fleet-simulator"
PRODUCT_TESTS="unit $SIMULATORS system browser kill-loop power-loop kafka"
QUICK="$SOURCE_CHECKS build-release unit system"
DEFAULT="build-basic unit $SIMULATORS basic-system kill-loop"
ALL="build-release $PRODUCT_TESTS"
GATE="$SOURCE_CHECKS build-release fuzz-targets $PRODUCT_TESTS deployment archive sinks faults
      whole-fleet demo aging"

# The groups of --long: name | stages. NAME:K/N is the Kth of N parts of a stage.
LONG=(
  "speed           | build-release instructions counts core-bench"
  "measures        | build-release measures"
  "floods          | build-release floods"
  "kafka           | build-release kafka"
  "kafka4          | build-release kafka4"
  "keycloak        | build-release keycloak"
  "sinks           | build-release sinks"
  "sinks-sanitized | build-release build-asan sinks-asan build-tsan sinks-tsan"
  "system-rest     | build-release system-rest"
  "raft-node       | build-release raft-node"
  "whole-fleet     | build-release whole-fleet"
  "aging           | build-release aging"
  "faults          | build-release faults:1/2"
  "faults-2        | build-release faults:2/2"
  "proxy-faults    | build-release proxy-faults:1/2"
  "proxy-faults-2  | build-release proxy-faults:2/2"
  "replica-faults  | build-release replica-faults"
  "upgrade         | build-release upgrade"
  "releases        | build-release releases"
  "archive         | build-release archive"
  "archive-arm64   | build-release archive-arm64"
  "kills           | build-release kill-loop"
  "power-losses    | build-release power-loop"
  "seeds-1         | build-release simulator:1/8"
  "seeds-2         | build-release simulator:2/8"
  "seeds-3         | build-release simulator:3/8"
  "seeds-4         | build-release simulator:4/8"
  "seeds-5         | build-release simulator:5/8"
  "seeds-6         | build-release simulator:6/8"
  "seeds-7         | build-release simulator:7/8"
  "seeds-8         | build-release simulator:8/8"
  "cluster-seeds-1 | build-release cluster-simulator:1/2"
  "cluster-seeds-2 | build-release cluster-simulator:2/2"
  "replica-seeds-1 | build-release replica-simulator:1/5"
  "replica-seeds-2 | build-release replica-simulator:2/5"
  "replica-seeds-3 | build-release replica-simulator:3/5"
  "replica-seeds-4 | build-release replica-simulator:4/5"
  "replica-seeds-5 | build-release replica-simulator:5/5"
  "operator-seeds  | build-release operator-simulator"
  "planted-faults  | build-release planted-faults"
  "year            | build-release fleet-simulator fleet-years"
  "asan-unit       | build-asan unit-asan"
  "asan            | build-release build-asan system-asan whole-fleet-asan floods-asan"
  "tsan            | build-release build-tsan unit-tsan system-tsan:1/2"
  "tsan-cluster    | build-release build-tsan system-tsan:2/2"
  "tsan-floods     | build-release build-tsan floods-tsan"
  "fuzz-1          | build-fuzz fuzz:1/2"
  "fuzz-2          | build-fuzz fuzz:2/2"
  "deviations-1    | build-release deviations:1/3"
  "deviations-2    | build-release deviations:2/3"
  "deviations-3    | build-release deviations:3/3"
  "card            | build-release card"
  "pi-arm64        | pi-arm64"
  "pi-armhf        | pi-armhf"
  "debian13-tools  | debian13-tools"
  "debian13        | debian13-install"
  "debian13-gate   | debian13-gate debian13-kafka"
  "image           | image"
  "buildah         | buildah"
  "kubernetes      | build-release kubernetes"
)

# A stage hangs if its log has not grown for this many seconds. Its total time has no limit.
GATE_SILENCE_LIMIT=2700
LONG_SILENCE_LIMIT=14400

VENV=build/venv  # The Python of .python-version, and links to other tools that were too old.
PYTHON=$VENV/bin/python3
PATH=$PWD/$VENV/bin:$PATH
LOGS=build/test-logs
JOBS=$(nproc)
SELF=$PWD/test/run.sh

source deploy/build_jobs.sh
source deploy/build_time.sh
source test/runner/counting.sh
source test/runner/install.sh
source test/runner/stages.sh

# look_up NAME ROW...: prints the second column of the row with that name. Fails if there is none.
look_up() {
  local name=$1 row
  shift
  for row in "$@"; do
    if [ "${row%% *}" = "$name" ]; then echo "${row#*| }"; return 0; fi
  done
  return 1
}

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Runs one stage and prints a line of its log every half minute. However the stage or this script
# ends, supervise.py leaves no broker or compiler behind.
run_stage() {
  local stage=$1 name=${1//[:\/]/-} begin=$SECONDS printed=$SECONDS grown=$SECONDS
  local limit size last_size=0 has_hung=0 code
  limit=$(by_mode $GATE_SILENCE_LIMIT $LONG_SILENCE_LIMIT)
  printf '%s  %s: %s\n' "$(clock $SECONDS)" "$stage" "$(look_up "${stage%:*}" "${STAGES[@]}")"
  rm -f "$LOGS/$name.counts"
  # With 0, timeout sets no limit. It passes a signal to the whole stage, and gives SIGINT back its
  # default action, which bash takes from a background job.
  NARU_STAGE=$name "$PYTHON" test/runner/supervise.py timeout --kill-after=15 0 \
    "$SELF" --stage "$stage" > "$LOGS/$name.log" 2>&1 < /dev/null &
  current=$!
  while kill -0 "$current" 2> /dev/null; do
    sleep 0.2
    if [ $((SECONDS - printed)) -ge 30 ]; then
      printed=$SECONDS
      printf '    %s  %s\n' "$(clock $((SECONDS - begin)))" \
        "$(tail -n 1 "$LOGS/$name.log" | tr '\r' '\n' | tail -n 1 | cut -c 1-90)"
      size=$(stat -c %s "$LOGS/$name.log")
      [ "$size" -eq "$last_size" ] || last_size=$size grown=$SECONDS
      if [ $((SECONDS - grown)) -ge "$limit" ]; then
        has_hung=1
        kill "$current"
      fi
    fi
  done
  wait "$current"
  code=$?
  current=
  report_stage "$name" "$code" $((has_hung * limit)) $((SECONDS - begin))
}

# Fails if the stage has failed, or with --ci if it has skipped a test.
report_stage() {
  local name=$1 code=$2 silence=$3 seconds=$4 p=0 f=0 s=0 verdict=ok
  if [ -f "$LOGS/$name.counts" ]; then
    read -r p f s < <(awk '{p += $1; f += $2; s += $3} END {print p, f, s}' "$LOGS/$name.counts")
  elif [ "$code" -eq 0 ]; then
    p=1
  fi
  if [ "$silence" -ne 0 ]; then
    verdict="FAILED: no output for $silence s"
  elif [ "$code" -ne 0 ] || [ "$f" -ne 0 ]; then
    verdict=FAILED
  elif [ "$s" -ne 0 ] && [ "$NARU_IS_CI" -eq 1 ]; then
    verdict="FAILED: tests were skipped"
  fi
  [ "$verdict" = ok ] || [ "$f" -ne 0 ] || f=1
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  summary+=("$(printf '%-18s %7s  %5d passed %3d failed %3d skipped  %s' "$name" \
    "$(clock "$seconds")" "$p" "$f" "$s" "$verdict")")
  printf '    %s\n' "${summary[-1]}"
  [ "$verdict" != ok ] || return 0
  echo "---- the end of $LOGS/$name.log"
  tail -n 150 "$LOGS/$name.log"
  echo "----"
  return 1
}

# Runs the stages of one list, up to the first that fails.
run_stages() {
  local stage
  for stage in $1; do run_stage "$stage" || return 1; done
}

finish() {
  echo
  [ "$plan" != soak ] || cat "$LOGS/soak.log"
  printf '%s\n' "${summary[@]}"
  echo "time: $(clock $SECONDS) on $JOBS cores"
  local line="$passed passed, $failed failed"
  [ "$skipped" -eq 0 ] || line+=", $skipped skipped"
  echo "$line"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}

interrupt() {
  [ -n "$current" ] && kill "$current" 2> /dev/null && wait "$current"
  exit 130
}

list() {
  local row
  printf '%s\n' "Stages:" "${STAGES[@]/#/  }"
  for row in "Without an option|$DEFAULT" "With --all|$ALL" "The gate (--ci)|$GATE"; do
    printf '\n%s:\n' "${row%%|*}"
    echo ${row#*|} | fold -s -w 96 | sed 's/^/  /; s/ $//'
  done
  printf '%s\n' "" "Groups of --long:" "${LONG[@]/#/  }"
}

# runs_only STAGES: true if the run has no other stage than these.
runs_only() {
  local stage
  for stage in ${lists[*]}; do [[ " $1 " == *[[:space:]]"$stage"[[:space:]]* ]] || return 1; done
}

install_packages() {
  install_for_basic_tests || return 1
  runs_only "$DEFAULT" || install_for_all_tests || return 1
  runs_only "$DEFAULT $ALL" || install_tools
}

# print_estimate WAITING_SECONDS SAMPLES TARGET...: the stages wait for timers, and compute for as
# long as so many samples take to compile.
print_estimate() {
  local waiting_seconds=$1 test_samples=$2 pace build tests
  cmake --preset release -Wno-dev > /dev/null 2>&1 || return 0  # The first stage shows the error.
  pace=$(measure_pace "$(build_jobs)")
  build=$(($(samples_to_build build/release "${@:3}") * pace / 1000))
  tests=$((waiting_seconds + test_samples * pace / 1000))
  echo "at this machine's present pace: about $(in_minutes $build) to compile new files," \
    "and $(in_minutes $tests) to test"
}

unknown() {
  echo "there is no $1 '$2'; see test/run.sh --list" >&2
  exit 2
}

export PYTHONDONTWRITEBYTECODE=1 NARU_SOAK_MINUTES=${NARU_SOAK_MINUTES:-60}
plan=default groups='' only='' install=first is_ci=0
current='' passed=0 failed=0 skipped=0 summary=()
while [ $# -gt 0 ]; do
  case $1 in
    --ci) plan=gate is_ci=1 ;;
    --all) plan=all ;;
    --quick) plan=quick ;;
    --long)
      plan=long
      if [[ ${2:-} == [a-z]* ]]; then groups=${2//,/ }; shift; fi
      ;;
    --soak)
      plan=soak
      if [[ ${2:-} =~ ^[1-9][0-9]*$ ]]; then NARU_SOAK_MINUTES=$2; shift; fi
      ;;
    --only) only=,${2:?--only needs the names of stages},; shift ;;
    --install) install=only ;;
    --no-install) install=never ;;
    --list) list; exit 0 ;;
    --stage)  # run_stage starts this script again, so that it can end a stage that hangs.
      IFS=:/ read -r name part parts <<< "$2"
      "stage_${name//-/_}" ${part:+"$part" "$parts"}
      exit
      ;;
    *) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//p}' "$SELF"; exit 2 ;;
  esac
  shift
done
export NARU_TEST_MODE=gate NARU_IS_CI=$is_ci
[ "$plan" != long ] || NARU_TEST_MODE=long

lists=()  # Of stages. A failure ends its own list only.
for name in ${only//,/ }; do look_up "$name" "${STAGES[@]}" > /dev/null || unknown stage "$name"; done
if [ -n "$only" ]; then
  lists=("$(for row in "${STAGES[@]}"; do [[ $only != *",${row%% *},"* ]] || echo "${row%% *}"; done)")
else
  case $plan in
    default) lists=("$DEFAULT") ;;
    all) lists=("$ALL") ;;
    gate) lists=("$GATE") ;;
    quick) lists=("$QUICK") ;;
    soak) lists=("build-release soak") ;;
    long)
      for name in ${groups:-${LONG[*]%% *}}; do
        stages=$(look_up "$name" "${LONG[@]}") || unknown group "$name"
        lists+=("$stages")
      done
      ;;
  esac
fi

mkdir -p "$LOGS"
trap interrupt HUP INT TERM
if [ $install != never ] && ! install_packages; then
  echo "packages could not be installed; see the newest log in $LOGS"
  exit 1
fi
[ $install != only ] || exit 0
[ "${lists[*]}" != "$DEFAULT" ] || print_estimate 60 50 "${BASIC_PROGRAMS[@]}"
[ "${lists[*]}" != "$ALL" ] || print_estimate 420 250 all
SECONDS=0
for stages in "${lists[@]}"; do run_stages "$stages"; done
finish
