#!/usr/bin/env bash
# test/run.sh: installs what tests need, builds, runs everything, counts it.
#
#   test/run.sh [--ci | --long | --quick] [--only STAGE,STAGE...] [--list] [--no-install]
#   test/run.sh --soak [MINUTES]
#
#   (nothing)   every stage
#   --ci        every stage, some with less
#   --long      every stage, with many more rounds and seeds
#   --quick     style, release build, unit and system tests
#   --soak      half load for an hour, or so many minutes: does anything grow, is anything lost
#
# The log of each stage is in build/test-logs. Exit 0 only if nothing failed.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2

# One line a stage, in running order: name | seconds it may take | when | what it does. With --long
# it may take 20 times as long.
# When: quick, in --quick too; long, only in --long; soak, only in --soak.
# A function stage_NAME with dashes as underscores does it; taking a line out switches it off.
STAGES=(
  "tidy              | 120  | quick | include directions, sizes and words; tests of tidy; the reading order"
  "format            | 120  | quick | clang-format of every tracked C++ file"
  "build-release     | 1000 | quick | the release build"
  "unit              | 120  | quick | unit tests"
  "system            | 700  | quick | real clients against the real broker"
  "kafka             | 480  | quick | sinks against a real Kafka that hangs, refuses and restarts"
  "faults            | 240  |       | nodes in network namespaces, whose network and processes fail"
  "demo              | 180  |       | deploy/run.sh --once"
  "kill-loop         | 300  |       | kill -9 under load, nothing acknowledged is lost"
  "power-loop        | 300  |       | the same with loss of all that was not synced"
  "planted-faults    | 400  |       | each fault put in on purpose is caught"
  "deviations        | 7200 | long  | each deviation from MQTT put in on purpose is found by its test"
  "simulator         | 1500 |       | one node's cores from seeds"
  "cluster-simulator | 400  |       | the cores of several nodes, whose links break"
  "core-bench        | 120  |       | what one step costs inside the cores, printed"
  "card              | 1200 | long  | what profile pi writes to a block device, under load and idle"
  "pi                | 20000 | long | builds for arm64 and armhf, unit tests and a round under qemu-user"
  "build-asan        | 1300 |       | the build with AddressSanitizer and UBSan"
  "unit-asan         | 400  |       | unit tests under it"
  "system-asan       | 420  |       | the core of the system tests under it: one shard, hops as bytes"
  "build-tsan        | 900  |       | the build with ThreadSanitizer, what has threads"
  "unit-tsan         | 180  |       | unit tests of shard, mailbox, routes and committer under it"
  "system-tsan       | 300  |       | system tests on two shards under it, a part"
  "build-fuzz        | 600  |       | the fuzz targets"
  "fuzz              | 300  |       | each fuzz target for a while"
  "soak              | 90000 | soak | half load, a line a minute"
)
TOTAL_LIMIT=3000  # Seconds of a --ci run on two cores with a cold cache; said when exceeded.

PYTHON=/usr/bin/python3  # The one that Debian's packages belong to.
LOGS=build/test-logs
RELEASE=build/release/bin
JOBS=$(nproc)
SELF=$PWD/test/run.sh
# Marks of system tests (test/system/conftest.py): what has a second look under other options, and
# what is enough under a sanitizer.
CORE='core and not slow'
THREADS='threads and not slow'
ASAN_TARGETS=(narud naru_unit)
# Found by loss of power; naru_sim --plants names those that the simulators find.
PLANTS=(no_sync ack_before_commit forget_dedup reuse_packet_id clear_before_write)

by_mode() {  # by_mode CI FULL LONG: one of the three values.
  case $NARU_TEST_MODE in ci) echo "$1" ;; long) echo "$3" ;; *) echo "$2" ;; esac
}

# ---------------------------------------------------------------- counting
# A stage says what it ran with `count PASSED FAILED SKIPPED`; one that says nothing counts as one.

count() {
  echo "$1 $2 ${3:-0}" >> "$LOGS/$NARU_STAGE.counts"
}

number_before() {  # number_before WORD TEXT: the number in front of the word, else 0.
  local found
  found=$(grep -oE "[0-9]+ $1" <<< "$2" | head -n 1 | cut -d' ' -f1)
  echo "${found:-0}"
}

run_counting() {  # A command whose last line says how many have passed and failed.
  local code last
  "$@" 2>&1 | tee "$LOGS/$NARU_STAGE.out"
  code=${PIPESTATUS[0]}
  last=$(tail -n 1 "$LOGS/$NARU_STAGE.out")
  count "$(number_before passed "$last")" "$(number_before failed "$last")"
  return "$code"
}

run_python_tests() {
  local code last failed out=$LOGS/$NARU_STAGE.pytest
  $PYTHON -m pytest -q -p no:cacheprovider --timeout 180 -n "${WORKERS:-4}" \
    --durations=8 "$@" 2>&1 | tee "$out"
  code=${PIPESTATUS[0]}
  last=$(grep -E '[0-9]+ (passed|failed|skipped|error)' "$out" | tail -n 1)
  failed=$(($(number_before failed "$last") + $(number_before error "$last")))
  [ "$code" -ne 0 ] && [ "$failed" -eq 0 ] && failed=1
  count "$(number_before passed "$last")" "$failed" "$(number_before skipped "$last")"
  return "$code"
}

run_catch2() {  # In many more parts than processors, since a few tests take most of the time.
  local part parts code last failed all=0 out=$LOGS/$NARU_STAGE.catch2
  "$@" --list-test-names-only > "$out" 2>&1
  parts=$(head -n $((12 * JOBS)) "$out" | wc -l)
  for ((part = 0; part < parts; part++)); do
    awk -v of="$parts" -v part="$part" 'NR % of == part' "$out" |
      sed 's/[,"\\]/\\&/g' > "$out.$part.names"  # These mean something there.
    [ "$part" -lt "$JOBS" ] || wait -n
    { "$@" --durations no --input-file "$out.$part.names"; echo $? > "$out.$part.code"; } \
      > "$out.$part" 2>&1 &
  done
  wait
  [ "$parts" -gt 0 ] || { echo "$1 names no test"; return 1; }
  for ((part = 0; part < parts; part++)); do
    code=$(< "$out.$part.code")
    grep -v '^Filters: ' "$out.$part"
    last=$(grep -E '^(test cases:|All tests passed)' "$out.$part" | tail -n 1)
    failed=$(number_before failed "${last%%assertions*}")
    [ "$code" -ne 0 ] && [ "$failed" -eq 0 ] && failed=1
    case $last in
      All*) count "$(number_before 'test case' "$last")" "$failed" ;;
      *) count "$(number_before passed "$last")" "$failed" ;;
    esac
    [ "$code" -eq 0 ] || all=1
  done
  return $all
}

needs() {  # A stage whose program is not built fails: nothing is skipped in silence.
  for program in "$@"; do
    [ -x "$program" ] || { echo "missing: $program"; return 1; }
  done
}

build() {  # build PRESET [TARGET...]
  local preset=$1
  shift
  cmake --preset "$preset" && cmake --build --preset "$preset" --parallel "$JOBS" \
    ${1:+--target "$@"}
}

# The stages from kafka on mostly wait. Meanwhile the build with ASan, where there is to be one, gets
# on with the processor time that is left.
begin_build_ahead() {
  wanted build-asan '' && cmake --preset asan > /dev/null || return 0
  nice -n 19 ninja -C build/asan -j "$JOBS" "${ASAN_TARGETS[@]}" > "$LOGS/build-asan.begun" 2>&1 &
  ahead=$!
}

end_build_ahead() {
  [ -z "$ahead" ] || { kill "$ahead"; wait "$ahead"; } 2> /dev/null
  ahead=''
}

# ------------------------------------------------------------------ stages

stage_tidy() {
  needs tools/tidy && tools/tidy && test/spec/conformance.py &&
    test/spec/planted_deviations.py --check &&
    run_python_tests -n 0 test/tidy_test.py test/spec test/reading_order_test.py
}

stage_format() {
  local files
  mapfile -t files < <(git ls-files '*.cpp' '*.hpp')
  [ "${#files[@]}" -gt 0 ] || { echo "git tracks no C++ file"; return 1; }
  printf '%s\0' "${files[@]}" | xargs -0 -n 40 -P "$JOBS" clang-format-14 --dry-run -Werror
}

stage_build_release() { build release; }

stage_unit() { needs $RELEASE/naru_unit && run_catch2 $RELEASE/naru_unit; }

KAFKA_TESTS=(test/system/kafka/64_kafka*_test.py)
FAULTS=test/system/cluster/66_faults_test.py  # A stage of its own: --long lets it last for an hour.

stage_system() {  # What measures how long others wait runs with nothing beside it.
  local all=0 alone=test/system/limits/56_abuse_test.py
  needs $RELEASE/narud $RELEASE/naru || return 1
  run_python_tests test/system --ignore "$alone" --ignore-glob "*/64_kafka*" --ignore "$FAULTS" || all=1
  WORKERS=0 run_python_tests "$alone" || all=1
  return $all
}

stage_kafka() {  # One Kafka for all of them, which is stopped at times: one after another.
  needs $RELEASE/narud $RELEASE/naru || return 1
  WORKERS=0 run_python_tests "${KAFKA_TESTS[@]}" --timeout "$(by_mode 180 180 3600)"
}

part_of_system() {  # part_of_system MARKS: with --long all that can run under a sanitizer.
  [ "$NARU_TEST_MODE" != long ] || set -- 'not unsanitized'
  run_python_tests test/system --ignore-glob "*/64_kafka*" --ignore "$FAULTS" -m "$1"
}

stage_faults() {  # A part again as on a machine that permits no network namespaces.
  set -- "$FAULTS" --timeout "$(by_mode 120 120 3600)"
  needs $RELEASE/narud && run_python_tests "$@" &&
    NARU_NETWORK=proxy run_python_tests "$@" -k "$(by_mode 's11 or reset or one-way or s22' test test)"
}

stage_demo() {
  rm -rf "$LOGS/demo-var" "$LOGS/demo-cluster"
  needs deploy/run.sh deploy/cluster.sh && deploy/run.sh --once "$LOGS/demo-var" &&
    deploy/cluster.sh --once 3 "$LOGS/demo-cluster"
}

kill_loop() { needs $RELEASE/naru_kill_loop && $RELEASE/naru_kill_loop "$@"; }

stage_kill_loop() {
  kill_loop --mode kill --narud $RELEASE/narud --rounds "$(by_mode 50 50 1000)"
}

stage_power_loop() {
  needs $RELEASE/narud_power_loss &&
    kill_loop --mode power --narud $RELEASE/narud_power_loss --rounds "$(by_mode 50 50 1000)"
}

# Not every power loss falls into the gap that a fault leaves: there are as many rounds for it as in
# the loop without faults.
finds_by_power_loss() {
  local try
  for ((try = 0; try < 6; try++)); do
    kill_loop --mode power --narud $RELEASE/narud_power_loss --rounds 8 --plant "$1" && return
  done
  return 1
}

stage_planted_faults() {
  local plant missed=()
  needs $RELEASE/narud_power_loss $RELEASE/naru_sim || return 1
  $RELEASE/naru_sim --plants |
    xargs -P "$JOBS" -I{} $RELEASE/naru_sim --seeds 300 --plant {} > "$LOGS/$NARU_STAGE.sim" 2>&1
  grep "^planted fault" "$LOGS/$NARU_STAGE.sim"
  for plant in "${PLANTS[@]}"; do
    if finds_by_power_loss "$plant"; then count 1 0; else count 0 1; missed+=("$plant"); fi
  done
  for plant in $($RELEASE/naru_sim --plants); do
    if grep -q "^planted fault '$plant' was found" "$LOGS/$NARU_STAGE.sim"; then
      count 1 0
    else
      count 0 1
      missed+=("$plant in simulation")
    fi
  done
  [ ${#missed[@]} -eq 0 ] || { echo "not found: ${missed[*]}"; return 1; }
}

stage_deviations() {
  needs $RELEASE/naru && run_counting test/spec/planted_deviations.py --result "$LOGS/deviations.md"
}

simulate() {  # simulate SEEDS ARGUMENT...: each processor has its share of the seeds.
  local worker share last failed all=0 pids=()
  share=$(($1 / JOBS))
  shift
  needs $RELEASE/naru_sim || return 1
  if $RELEASE/naru_sim "$@" --seeds 5 --twice; then count 5 0; else count 0 1; all=1; fi
  for ((worker = 0; worker < JOBS; worker++)); do
    $RELEASE/naru_sim "$@" --from $((1 + worker * share)) --seeds "$share" \
      > "$LOGS/$NARU_STAGE.$worker" 2>&1 &
    pids+=($!)
  done
  for ((worker = 0; worker < JOBS; worker++)); do
    failed=0
    wait "${pids[worker]}" || failed=1
    tail -n 40 "$LOGS/$NARU_STAGE.$worker"
    last=$(grep -E '^[0-9]+ passed' "$LOGS/$NARU_STAGE.$worker" | tail -n 1)
    [ "$failed" -eq 0 ] || { all=1; failed=$(number_before failed "$last"); }
    count "$(number_before passed "$last")" "$failed"
  done
  return $all
}

stage_simulator() { simulate "$(by_mode 200 1000 10000)"; }
stage_cluster_simulator() { simulate "$(by_mode 60 300 3000)" --cluster; }

stage_core_bench() {
  needs $RELEASE/naru_core_bench $RELEASE/naru_rule_bench &&
    $RELEASE/naru_core_bench --benchmark_min_time=0.05 &&
    $RELEASE/naru_rule_bench --benchmark_min_time=0.05
}

stage_card() {
  needs $RELEASE/narud $RELEASE/naru && run_counting as_root $PYTHON -B test/bench/card.py
}

stage_pi() {
  local arch all=0
  for arch in arm64 armhf; do run_counting nice -n 10 deploy/pi/test.sh "$arch" || all=1; done
  return $all
}

stage_build_asan() { build asan "${ASAN_TARGETS[@]}"; }

with_asan() {
  ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1 \
    UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 "$@"
}

stage_unit_asan() { needs build/asan/bin/naru_unit && with_asan run_catch2 build/asan/bin/naru_unit; }

stage_system_asan() {
  needs build/asan/bin/narud $RELEASE/naru &&
    NARUD=$PWD/build/asan/bin/narud NARU=$PWD/$RELEASE/naru NARU_FRONT_HOP=encode NARU_SHARDS=1 \
      with_asan part_of_system "$CORE"
}

stage_build_tsan() { build tsan narud naru_unit_tsan; }

with_tsan() {
  TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=$PWD/test/tsan.supp "$@"
}

stage_unit_tsan() {
  needs build/tsan/bin/naru_unit_tsan &&
    with_tsan run_catch2 build/tsan/bin/naru_unit_tsan
}

stage_system_tsan() {
  needs build/tsan/bin/narud $RELEASE/naru &&
    NARUD=$PWD/build/tsan/bin/narud NARU=$PWD/$RELEASE/naru NARU_SHARDS=2 with_tsan \
      part_of_system "$THREADS"
}

stage_build_fuzz() { build fuzz naru_fuzz; }

stage_fuzz() { run_counting $PYTHON test/fuzz/run.py --seconds "$(by_mode 10 10 300)" --jobs "$JOBS"; }

stage_soak() {
  needs $RELEASE/narud $RELEASE/naru &&
    $PYTHON test/bench/soak.py --minutes "$NARU_SOAK_MINUTES" --json "$LOGS/soak.json"
}

# ---------------------------------------------------------------- packages

as_root() { if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi; }

install_packages() {
  local package missing=()
  [ -f deploy/packages.txt ] || { echo "missing: deploy/packages.txt"; return 1; }
  while read -r package; do
    dpkg-query -W -f='${Status}' "$package" 2> /dev/null | grep -q 'ok installed' && continue
    [ "$package" = npm ] && command -v npm > /dev/null && continue  # Its makers' nodejs has it.
    missing+=("$package")
  done < <(sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/^$/d' deploy/packages.txt test/packages.txt)
  [ "${#missing[@]}" -eq 0 ] && return 0
  echo "installing: ${missing[*]}"
  # Tests start them on ports of their own; Debian would start them on theirs.
  for package in mosquitto haproxy nginx; do
    if [[ " ${missing[*]} " == *" $package"* ]] && [ -d /run/systemd/system ]; then
      as_root systemctl mask "$package.service"
    fi
  done
  as_root apt-get update -qq &&
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      "${missing[@]}" > "$LOGS/install.log" 2>&1
}

# MQTT.js and what it needs, of the versions in the lock file.
install_node_modules() {
  local from=test/system/interop/mqttjs to=build/mqttjs
  cmp -s $from/package-lock.json $to/node_modules/.package-lock.of && return 0
  echo "installing: MQTT.js"
  rm -rf $to && mkdir -p $to && cp $from/package.json $from/package-lock.json $to/ &&
    (cd $to && npm ci --ignore-scripts --no-audit --no-fund) > "$LOGS/npm.log" 2>&1 &&
    cp $from/package-lock.json $to/node_modules/.package-lock.of
}

# What Debian has not, apart from all else that Python knows here.
install_python_packages() {
  local from=test/system/requirements.txt to=build/python
  cmp -s $from $to/.of && return 0
  echo "installing: DuckDB"
  rm -rf $to && $PYTHON -m pip install --target $to --no-deps --only-binary :all: -r $from \
    > "$LOGS/pip.log" 2>&1 && cp $from $to/.of
}

# Kafka itself, as a user of Maven gets it. Without it its tests say that they are skipped.
install_kafka() {
  local from=test/kafka/pom.xml to=build/kafka
  cmp -s $from $to/pom.xml && return 0
  echo "installing: Kafka"
  rm -rf $to && mkdir -p $to && mvn -q -B -f $from dependency:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$PWD/$to" > "$LOGS/maven.log" 2>&1 &&
    cp $from $to/pom.xml || echo "Kafka could not be had; see $LOGS/maven.log"
}

# ----------------------------------------------------------------- running

field() { cut -d'|' -f"$1" <<< "$2" | sed 's/^ *//; s/ *$//'; }

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Runs one stage within its limit. timeout makes a process group of its own and ends all of it,
# so no broker and no compiler stays behind. Says something every half minute.
run_stage() {
  local name=$1 limit begin=$SECONDS said=$SECONDS pid code
  limit=$(($2 * $(by_mode 1 1 20)))
  rm -f "$LOGS/$name.counts"
  NARU_STAGE=$name timeout --kill-after=15 "$limit" "$SELF" --stage "$name" \
    > "$LOGS/$name.log" 2>&1 < /dev/null &
  pid=$!
  current=$pid
  while kill -0 "$pid" 2> /dev/null; do
    sleep 0.2
    if [ $((SECONDS - said)) -ge 30 ]; then
      said=$SECONDS
      printf '    %s  %s\n' "$(clock $((SECONDS - begin)))" \
        "$(tail -n 1 "$LOGS/$name.log" | tr '\r' '\n' | tail -n 1 | cut -c 1-90)"
    fi
  done
  wait "$pid"
  code=$?
  current=
  report_stage "$name" "$code" "$limit" $((SECONDS - begin))
}

report_stage() {
  local name=$1 code=$2 limit=$3 seconds=$4 p=0 f=0 s=0 verdict=ok
  if [ -f "$LOGS/$name.counts" ]; then
    read -r p f s < <(awk '{p += $1; f += $2; s += $3} END {print p, f, s}' "$LOGS/$name.counts")
  elif [ "$code" -eq 0 ]; then
    p=1
  fi
  if [ "$code" -ne 0 ]; then
    [ "$f" -eq 0 ] && f=1
    verdict=FAILED
    [ "$code" -eq 124 ] || [ "$code" -eq 137 ] && verdict="FAILED: over its limit of $limit s"
  fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  summary+=("$(printf '%-16s %7s  %5d passed %3d failed %3d skipped  %s' "$name" \
    "$(clock "$seconds")" "$p" "$f" "$s" "$verdict")")
  printf '    %s\n' "${summary[-1]}"
  if [ "$code" -ne 0 ]; then
    echo "---- the end of $LOGS/$name.log"
    tail -n "$(by_mode 150 60 60)" "$LOGS/$name.log"
    echo "----"
  fi
}

stop() {
  end_build_ahead
  [ -n "${current:-}" ] && kill "$current" 2> /dev/null && wait "$current"
  exit 130
}

wanted() {  # wanted NAME WHEN
  if [ -n "$only" ]; then
    case ",$only," in *",$1,"*) return 0 ;; *) return 1 ;; esac
  fi
  [ "$NARU_TEST_MODE" != soak ] || [ "$2" = soak ] || [ "$1" = build-release ] || return 1
  [ "$2" != soak ] || [ "$NARU_TEST_MODE" = soak ] || return 1
  [ "$2" != long ] || [ "$NARU_TEST_MODE" = long ] || return 1
  [ "$NARU_TEST_MODE" != quick ] || [ "$2" = quick ]
}

run_all() {
  local row name
  for row in "${STAGES[@]}"; do
    name=$(field 1 "$row")
    wanted "$name" "$(field 3 "$row")" || continue
    [ "$name" != kafka ] || begin_build_ahead
    [ "$name" != build-asan ] || end_build_ahead
    printf '%s  %s: %s\n' "$(clock $SECONDS)" "$name" "$(field 4 "$row")"
    run_stage "$name" "$(field 2 "$row")"
  done
}

finish() {
  echo
  [ "$NARU_TEST_MODE" != soak ] || cat "$LOGS/soak.log"
  printf '%s\n' "${summary[@]}"
  echo "time: $(clock $SECONDS) on $JOBS cores"
  [ "$SECONDS" -le "$TOTAL_LIMIT" ] || [ "$NARU_TEST_MODE" != ci ] ||
    echo "longer than the $(clock $TOTAL_LIMIT) it should take"
  local line="$passed passed, $failed failed"
  [ "$skipped" -eq 0 ] || line+=", $skipped skipped"
  echo "$line"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ] || exit 1
  [ "$NARU_TEST_MODE" != ci ] || [ "$skipped" -eq 0 ] || exit 1  # A skip is not a pass.
}

export NARU_TEST_MODE=${NARU_TEST_MODE:-full} PYTHONDONTWRITEBYTECODE=1
export NARU_SOAK_MINUTES=${NARU_SOAK_MINUTES:-60}
only='' install=1 current='' ahead='' passed=0 failed=0 skipped=0 summary=()
while [ $# -gt 0 ]; do
  case $1 in
    --ci | --long | --quick) NARU_TEST_MODE=${1#--} ;;
    --soak)
      NARU_TEST_MODE=soak
      if [[ ${2:-} =~ ^[1-9][0-9]*$ ]]; then NARU_SOAK_MINUTES=$2; shift; fi
      ;;
    --only) only=${2:?--only needs the names of stages}; shift ;;
    --no-install) install=0 ;;
    --list) printf '%s\n' "${STAGES[@]}"; exit 0 ;;
    --stage) "stage_${2//-/_}"; exit ;;  # Its own child, so that a limit can end it.
    *) sed -n '2,14s/^# \{0,1\}//p' "$SELF"; exit 2 ;;
  esac
  shift
done
for name in ${only//,/ }; do
  printf '%s\n' "${STAGES[@]}" | grep -q "^$name " ||
    { echo "there is no stage '$name'; see test/run.sh --list"; exit 2; }
done
mkdir -p "$LOGS"
trap stop INT TERM
if [ $install -eq 1 ] &&
  ! { install_packages && install_node_modules && install_python_packages && install_kafka; }; then
  echo "packages could not be installed; see install.log, npm.log and pip.log in $LOGS"
  exit 1
fi
run_all
finish
