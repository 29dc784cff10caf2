# shellcheck shell=bash
# One function for each stage: stage_NAME, with underscores for dashes. Sourced by test/run.sh.
#
# A stage that a group names as NAME:K/N gets the arguments K and N, and runs the Kth of N parts.

RELEASE=build/release/bin
KAFKA=test/system/kafka
KAFKA4_VERSION=4.3.1
FAULTS=test/system/cluster/66_faults_test.py
REPLICATED_FAULTS=test/system/cluster/replicated_faults_test.py
UPGRADE=test/system/compatibility/rolling_upgrade_test.py
BROWSER=test/system/dashboard
DEPLOYMENT=test/system/containers
BUILDAH=test/system/containers/buildah_test.py
ARCHIVE=test/system/archive
DEMO=test/system/demo
SITE=test/system/guide_site
SINKS=test/system/sinks
WHOLE_FLEET=test/system/whole_fleet
AGING=test/system/aging
# The system tests that have no stage of their own.
FUNCTIONAL=(test/system --ignore "$KAFKA" --ignore "$FAULTS" --ignore "$REPLICATED_FAULTS"
  --ignore "$UPGRADE" --ignore "$BROWSER" --ignore "$DEPLOYMENT" --ignore "$SINKS"
  --ignore "$WHOLE_FLEET" --ignore "$ARCHIVE" --ignore "$DEMO" --ignore "$SITE"
  --ignore "$AGING")
# A run without an option builds these programs, and runs these system tests.
BASIC_PROGRAMS=(narud naru naru_unit naru_sim naru_kill_loop)
BASIC_TESTS=(
  test/system/mqtt/02_publish_test.py
  test/system/mqtt/08_session_test.py::test_mosquitto_sub_sleeps_and_wakes
  test/system/command/14_command_test.py
  test/system/cluster/replication_test.py::test_sessions_streams_and_commands_outlive_their_node
  test/system/cluster/replication_test.py::test_every_disk_is_lost_in_turn_under_load
)
BASIC_KAFKA_TESTS=("$KAFKA/64_kafka_test.py" "$KAFKA/64_kafka_source_test.py")
# Most system tests wait for timers and sockets, so they get more workers than there are cores.
WORKERS=${WORKERS:-$((4 * JOBS))}
# The faults that a power loss reveals. naru_sim --plants lists those of the simulators.
POWER_PLANTS=(no_sync ack_before_commit forget_dedup reuse_packet_id clear_before_write)
# The search for a rare planted fault starts at a seed that has found it, and goes on from there.
declare -A FIRST_SEED=([ack_spooled_early]=126 [forget_clears]=20 [publish_unasked]=10
  [ack_before_majority]=24 [remove_unchecked]=38 [command_unheard_device]=7)

is_long() { [ "$NARU_TEST_MODE" = long ]; }

# by_mode GATE LONG: prints one of the two values.
by_mode() { if is_long; then echo "$2"; else echo "$1"; fi; }

# A stage fails if its programs are not built; it is never skipped.
needs() {
  local program
  for program in "$@"; do
    [ -x "$program" ] || { echo "missing: $program"; return 1; }
  done
}

# build PRESET [TARGET...]
build() {
  local preset=$1
  shift
  cmake --preset "$preset" -Wno-dev &&
    cmake --build --preset "$preset" --parallel "$(build_jobs)" ${1:+--target "$@"}
}

# ---- source

stage_tidy() {
  tools/tidy && tools/check_markdown.py && test/spec/conformance.py &&
    test/spec/planted_deviations.py --check &&
    run_pytest 0 test/tidy_test.py test/check_markdown_test.py test/lint_test.py test/spec \
      test/reading_order_test.py test/compiler_cache_test.py test/released_tests_test.py
}

stage_format() {
  local files
  mapfile -t files < <(git ls-files '*.cpp' '*.hpp' '*.c' '*.ino')
  [ "${#files[@]}" -gt 0 ] || { echo "git tracks no C++ file"; return 1; }
  printf '%s\0' "${files[@]}" | xargs -0 -n 40 -P "$JOBS" clang-format-19 --dry-run -Werror
}

stage_lint() { build/actionlint/bin/actionlint && run_counting tools/lint; }

stage_dashboard() { tools/dashboard check && tools/check_examples; }

stage_site() { run_pytest 0 $SITE; }

# ---- unit tests and simulation

# deploy/run.sh has compiled the product already. Only CI adds -Werror, which compiles it again.
build_release() { build "$([ "$NARU_IS_CI" -eq 1 ] && echo test || echo release)" "$@"; }

stage_build_release() { build_release; }

stage_build_basic() { build_release "${BASIC_PROGRAMS[@]}"; }

stage_fuzz_targets() { build_release naru_fuzz_objects; }

stage_unit() { needs $RELEASE/naru_unit && run_catch2 "$JOBS" $RELEASE/naru_unit; }

# simulate SEEDS PART PARTS [ARGUMENT...]: each core runs a share of this part's seeds.
simulate() {
  local worker from to last failed all=0 pids=() seeds=$(($1 / $3)) skipped
  skipped=$((($2 - 1) * seeds))
  shift 3
  needs $RELEASE/naru_sim || return 1
  # The simulator allocates and frees many small blocks; this keeps them in glibc's fast cache,
  # and on huge pages.
  local -x GLIBC_TUNABLES=glibc.malloc.tcache_count=60000:glibc.malloc.mxfast=0
  GLIBC_TUNABLES+=:glibc.malloc.trim_threshold=1000000000:glibc.malloc.top_pad=64000000
  GLIBC_TUNABLES+=:glibc.malloc.hugetlb=1
  for ((worker = 0; worker < JOBS && worker < seeds; worker++)); do
    from=$((skipped + (worker * seeds + JOBS - 1) / JOBS))
    to=$((skipped + ((worker + 1) * seeds + JOBS - 1) / JOBS))
    $RELEASE/naru_sim "$@" --from $((from + 1)) --seeds $((to - from)) \
      > "$LOGS/$NARU_STAGE.$worker" 2>&1 &
    pids+=($!)
  done
  # A seed must repeat exactly.
  run_counting $RELEASE/naru_sim "$@" --seeds "$(by_mode 2 5)" --twice || all=1
  for worker in "${!pids[@]}"; do
    wait "${pids[worker]}" || all=1
    tail -n 40 "$LOGS/$NARU_STAGE.$worker"
    last=$(grep -E '^[0-9]+ passed' "$LOGS/$NARU_STAGE.$worker" | tail -n 1)
    failed=$(number_before failed "$last")
    count "$(number_before passed "$last")" "$failed"
  done
  return $all
}

stage_simulator() { simulate "$(by_mode 50 10000)" "${1:-1}" "${2:-1}"; }
stage_cluster_simulator() { simulate "$(by_mode 30 3000)" "${1:-1}" "${2:-1}" --cluster; }
stage_replica_simulator() { simulate "$(by_mode 12 10000)" "${1:-1}" "${2:-1}" --replicated; }
stage_operator_simulator() { simulate "$(by_mode 12 1200)" 1 1 --operator; }
stage_fleet_simulator() { simulate "$(by_mode 60 5000)" 1 1 --fleet; }
# Each core starts seeds for NARU_YEAR_MINUTES.
stage_fleet_years() { simulate 2000 1 1 --fleet --days 365 --minutes "${NARU_YEAR_MINUTES:-60}"; }

# A power loss must fall into the gap that the fault leaves, so the search takes up to 48 rounds.
find_by_power_loss() {
  local batch
  for ((batch = 0; batch < 6; batch++)); do
    $RELEASE/naru_kill_loop --mode power --narud $RELEASE/narud_power_loss --rounds 8 \
      --plant "$1" && return
  done
  return 1
}

stage_planted_faults() {
  local plant missed=() out=$LOGS/$NARU_STAGE.sim
  local -A searches
  needs $RELEASE/narud_power_loss $RELEASE/naru_kill_loop $RELEASE/naru_sim || return 1
  for plant in "${POWER_PLANTS[@]}"; do
    find_by_power_loss "$plant" > "$LOGS/$NARU_STAGE.$plant" 2>&1 &
    searches[$plant]=$!
  done
  for plant in $($RELEASE/naru_sim --plants); do
    echo --plant "$plant" --from "${FIRST_SEED[$plant]:-1}"
  done | xargs -P "$JOBS" -L 1 $RELEASE/naru_sim --seeds 300 > "$out" 2>&1
  grep "^planted fault" "$out"
  for plant in $($RELEASE/naru_sim --plants); do
    if grep -q "^planted fault '$plant' was found" "$out"; then
      count 1 0
    else
      missed+=("$plant (simulation)")
    fi
  done
  for plant in "${POWER_PLANTS[@]}"; do
    if wait "${searches[$plant]}"; then count 1 0; else missed+=("$plant (power loss)"); fi
    grep "^planted fault" "$LOGS/$NARU_STAGE.$plant"
  done
  count 0 ${#missed[@]}
  [ ${#missed[@]} -eq 0 ] || { echo "not found: ${missed[*]}"; return 1; }
}

# ---- real processes

stage_basic_system() {
  needs $RELEASE/narud $RELEASE/naru && run_pytest "$JOBS" "${BASIC_TESTS[@]}" &&
    run_pytest 0 "${BASIC_KAFKA_TESTS[@]}" -m smoke
}

stage_system() {
  needs $RELEASE/narud $RELEASE/naru &&
    run_pytest "$WORKERS" "${FUNCTIONAL[@]}" -m 'not (flood or long)'
}

stage_system_rest() {
  needs $RELEASE/narud $RELEASE/naru && run_pytest $((2 * JOBS)) "${FUNCTIONAL[@]}" -m long
}

stage_raft_node() {
  needs $RELEASE/narud $RELEASE/naru &&
    NARU_RAFT=1 run_pytest "$WORKERS" test/system/mqtt test/system/command -m 'not flood'
}

stage_whole_fleet() {
  needs $RELEASE/narud $RELEASE/naru && run_pytest "$JOBS" $WHOLE_FLEET --timeout 1800
}

stage_browser() {
  needs $RELEASE/narud $RELEASE/naru && run_pytest $((JOBS + 1)) $BROWSER -m 'not long'
}

stage_keycloak() { needs $RELEASE/narud && install_keycloak && run_pytest 0 $BROWSER -m long; }

stage_deployment() {
  needs $RELEASE/narud $RELEASE/naru && run_pytest $((2 * JOBS)) $DEPLOYMENT -m 'not long'
}

# The first test builds the archive.
stage_archive() { with_kafka4 run_pytest 0 $ARCHIVE -m "$(by_mode 'not long' '')" --timeout 1800; }

stage_archive_arm64() {
  # shellcheck source=deploy/pi/install_package.sh
  source deploy/pi/install_package.sh
  deploy/release.sh archive-arm64 && register_qemu aarch64 &&
    NARU_ARCHIVE_ARCH=arm64 NARU_WAIT=30 run_pytest 0 $ARCHIVE -m 'not native' --timeout 1800
}

stage_kubernetes() {
  needs $RELEASE/narud $RELEASE/naru && install_control_plane &&
    run_pytest "$JOBS" $DEPLOYMENT -m long --ignore $BUILDAH
}

stage_buildah() { run_pytest 1 $BUILDAH; }

# crash_loop MODE PROGRAM
crash_loop() {
  needs $RELEASE/naru_kill_loop "$2" &&
    $RELEASE/naru_kill_loop --mode "$1" --narud "$2" --rounds "$(by_mode 10 1000)"
}
stage_kill_loop() { crash_loop kill $RELEASE/narud; }
stage_power_loop() { crash_loop power $RELEASE/narud_power_loss; }

# The tests share one Kafka, which some of them stop, so they run one after another.
stage_kafka() {
  needs $RELEASE/narud $RELEASE/naru &&
    run_pytest 0 $KAFKA -m "$(by_mode smoke '')" --timeout "$(by_mode 180 3600)"
}

stage_sinks() {
  needs $RELEASE/narud $RELEASE/naru || return 1
  is_long || { run_pytest $((3 * JOBS)) $SINKS -m 'not long'; return; }
  install_conda_packages build/opensearch opensearch=3.5.0 &&
    run_pytest $((2 * JOBS)) $SINKS --timeout 600
}

with_kafka4() {
  install_kafka build/kafka4 -Dkafka.version=$KAFKA4_VERSION && NARU_KAFKA=$PWD/build/kafka4 "$@"
}

stage_kafka4() { with_kafka4 stage_kafka; }

# network_faults WORKERS [PART]: both apply to --long. Part 1 has the replicated clusters.
network_faults() {
  local parts=('' 'not unreplicated' unreplicated)
  needs $RELEASE/narud || return 1
  if is_long; then
    run_pytest "$1" $FAULTS --timeout 3600 -k "${parts[${2:-0}]}"
  else  # At most two replicated clusters are under load at once.
    run_pytest 3 $FAULTS $REPLICATED_FAULTS -m smoke -k 'unreplicated or not links_are_reset'
  fi
}

stage_faults() { network_faults 4 "$@"; }

stage_replica_faults() { needs $RELEASE/narud && run_pytest 0 $REPLICATED_FAULTS -s --timeout 3600; }

# build_released COMMIT: builds that release's narud and naru into build/COMMIT, unoptimized to save
# time, and with Debian's compiler, which built the release.
build_released() {
  local to=build/$1
  mkdir -p "$to/source" && git archive "$1" | tar -x -C "$to/source" &&
    cmake -S "$to/source" -B "$to" -G Ninja -Wno-dev -DCMAKE_BUILD_TYPE=None \
      -DCMAKE_CXX_FLAGS=-DNDEBUG -DCMAKE_CXX_COMPILER=/usr/bin/g++ \
      -DCMAKE_C_COMPILER=/usr/bin/gcc &&
    cmake --build "$to" --parallel "$JOBS" --target narud naru
}

stage_upgrade() {
  needs $RELEASE/narud $RELEASE/naru && build_released dba7724e &&
    run_pytest 0 $UPGRADE --timeout 600
}

stage_releases() {
  needs $RELEASE/narud $RELEASE/naru &&
    run_counting test/runner/released_tests.py --workers "$WORKERS"
}

# The same faults as on a machine that permits no network namespaces. The proxy runs in the test's
# process, and the nodes lose their links if it waits for a core.
stage_proxy_faults() { NARU_NETWORK=proxy network_faults "$JOBS" "$@"; }

# The demo takes the usual ports if they are free, so no other test runs beside it.
stage_demo() {
  rm -rf "$LOGS/demo-var" "$LOGS/demo-cluster"
  deploy/run.sh --once "$LOGS/demo-var" && run_pytest 0 $DEMO &&
    deploy/cluster.sh --once 3 "$LOGS/demo-cluster"
}

# ---- sanitizers and fuzzing

stage_build_asan() { build asan narud; }

# A report exits with 66, as under TSan. The default, 1, is also the status of a failed start.
with_asan() {
  ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1:exitcode=66 \
    UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1:exitcode=66 "$@"
}

stage_unit_asan() { build asan naru_unit && with_asan run_catch2 "$JOBS" build/asan/bin/naru_unit; }

# pytest_against PRESET WORKERS ARGUMENT...: with that preset's narud and the release's naru.
# Under TSan on a busy machine, the answer to a payload of 2 MB can take over eight seconds, and a
# test of three replicated nodes over three minutes.
pytest_against() {
  local -x NARUD=$PWD/build/$1/bin/narud NARU=$PWD/$RELEASE/naru
  if is_long; then local -x NARU_WAIT=30 NARU_MIN_WAIT=30; fi
  needs "$NARUD" "$NARU" && run_pytest "$2" --timeout "$(by_mode 180 600)" "${@:3}"
}

# sanitized PRESET WORKERS MARKS [ARGUMENT...]: with --long, every test that can run under a
# sanitizer, except those of sanitized_floods.
sanitized() {
  pytest_against "$1" "$2" "${FUNCTIONAL[@]}" "${@:4}" \
    -m "$(by_mode "$3 and not slow" 'not unsanitized') and not (flood or heavy)"
}

# Floods and heavy tests need the machine to themselves, so they run one at a time.
sanitized_floods() {
  pytest_against "$1" 0 "${FUNCTIONAL[@]}" -m '(flood or heavy) and not unsanitized'
}

with_asan_on_one_shard() { NARU_FRONT_HOP=encode NARU_SHARDS=1 with_asan "$@"; }

# Without --long: the tests of publishing, QoS 2, takeover, shared subscriptions and streams.
stage_system_asan() { with_asan_on_one_shard sanitized asan $((2 * JOBS)) 'core and threads'; }
stage_floods_asan() { with_asan_on_one_shard sanitized_floods asan; }

# The test chooses its own number of shards.
stage_whole_fleet_asan() {
  NARU_WAIT=30 NARU_MIN_WAIT=30 with_asan pytest_against asan 0 $WHOLE_FLEET --timeout 600 -m 'not long'
}

sanitized_sinks() { pytest_against "$1" $((2 * JOBS)) $SINKS -m 'not long'; }

stage_sinks_asan() { with_asan sanitized_sinks asan; }
stage_sinks_tsan() { with_tsan sanitized_sinks tsan; }

stage_build_tsan() { build tsan narud naru_unit_tsan; }

with_tsan() {
  TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=$PWD/test/tsan.supp "$@"
}

stage_unit_tsan() {
  needs build/tsan/bin/naru_unit_tsan && with_tsan run_catch2 "$JOBS" build/tsan/bin/naru_unit_tsan
}

with_tsan_on_two_shards() { NARU_SHARDS=2 with_tsan "$@"; }

# Part 2 has the tests with "cluster" in their path or name, and part 1 the others. Under TSan,
# three replicated nodes take most of a core. With less, they miss their leases and elections.
stage_system_tsan() {
  local parts=('' 'not cluster' cluster) workers=$JOBS
  [ "${1:-0}" -ne 1 ] || workers=$((2 * JOBS))
  with_tsan_on_two_shards sanitized tsan "$workers" threads -k "${parts[${1:-0}]}"
}

stage_floods_tsan() { with_tsan_on_two_shards sanitized_floods tsan; }

stage_build_fuzz() { build fuzz naru_fuzz; }

stage_fuzz() {
  local targets
  mapfile -t targets < <(basename -s _fuzz.cpp test/fuzz/*_fuzz.cpp |
    awk -v part="${1:-1}" -v parts="${2:-1}" 'NR % parts == part % parts')
  run_counting "$PYTHON" test/fuzz/run.py --seconds "$(by_mode 10 300)" --jobs "$JOBS" \
    "${targets[@]}"
}

stage_deviations() {
  needs $RELEASE/naru && run_counting test/spec/planted_deviations.py --part "${1:-1}/${2:-1}" \
    --result "$LOGS/deviations-${1:-1}.md"
}

# ---- measurements, which run with nothing beside them

stage_aging() {
  needs $RELEASE/narud $RELEASE/naru || return 1
  if [ "$NARU_TEST_MODE" = long ]; then
    NARU_MEASURE=1 run_pytest 2 $AGING --timeout 7200 -rP
  else
    run_pytest 0 $AGING -m 'not long'
  fi
}
# The system tests run in their short forms.
stage_measures() {
  needs $RELEASE/narud $RELEASE/naru $RELEASE/naru_unit || return 1
  NARU_MEASURE=1 run_catch2 1 $RELEASE/naru_unit '[measures]' &&
    NARU_MEASURE=1 NARU_TEST_MODE=gate run_pytest 0 test/system -m measures --ignore $AGING
}

stage_floods() {
  needs $RELEASE/narud $RELEASE/naru && NARU_MEASURE=1 run_pytest 0 "${FUNCTIONAL[@]}" -m flood
}

stage_instructions() {
  needs $RELEASE/narud && run_counting "$PYTHON" test/bench/instructions.py --check
}

stage_counts() { build_release naru_call_counter && run_counting "$PYTHON" test/bench/counts.py; }

stage_core_bench() {
  build_release naru_core_bench naru_rule_bench naru_stream_store &&
    $RELEASE/naru_core_bench --benchmark_min_time=0.05 &&
    $RELEASE/naru_rule_bench --benchmark_min_time=0.05
}

stage_card() {
  needs $RELEASE/narud $RELEASE/naru && run_counting as_root "$PYTHON" -B test/bench/card.py &&
    run_counting as_root "$PYTHON" -B test/bench/card.py --sensors
}

stage_soak() {
  needs $RELEASE/narud $RELEASE/naru &&
    "$PYTHON" test/bench/soak.py --minutes "$NARU_SOAK_MINUTES" --json "$LOGS/soak.json"
}

# ---- other systems

test_pi() { run_counting nice -n 10 deploy/pi/test.sh "$1"; }
stage_pi_arm64() { test_pi arm64; }
stage_pi_armhf() { test_pi armhf; }
stage_pi() { stage_pi_arm64 && stage_pi_armhf; }

in_debian13() { as_root test/runner/debian13.sh "$@"; }

# A second installation must find nothing to do.
stage_debian13_tools() {
  local again
  in_debian13 --fresh test/run.sh --ci --install &&
    again=$(in_debian13 test/run.sh --ci --install) || return 1
  [ -z "$again" ] || { echo "the second run was not idle: $again"; return 1; }
  in_debian13 build/conda/bin/helm version && in_debian13 build/conda/bin/docker-compose version &&
    in_debian13 build/minio/bin/minio --version &&
    in_debian13 "$PYTHON" -B -m pytest -qq -p no:cacheprovider --collect-only test/system
}

# Starts from a bare system.
stage_debian13_install() {
  time in_debian13 --fresh deploy/run.sh --once /tmp/naru-demo && time in_debian13 test/run.sh &&
    in_debian13 deploy/deb/build.sh
}

# The tests of the stage `deployment` then run the image that Debian 13 has built.
stage_image() {
  local step=deploy/container/image.sh
  in_debian13 --fresh bash -c "$step packages && $step compile && $step assemble /image" &&
    NARU_IMAGE=$PWD/build/debian13/image run_pytest $((2 * JOBS)) $DEPLOYMENT -m 'not long' \
      -k 'image or pods'
}

# The gate has the stores that Debian 12 wrote: see test/system/compatibility.
stage_debian13_gate() { run_counting in_debian13 test/run.sh --ci; }

# What differs in a newer librdkafka: the error code for the valid records of a refused batch (2.4),
# the wait after a full prefetch queue (2.2), and SCRAM (2.6.1).
stage_debian13_kafka() {
  run_counting in_debian13 "$PYTHON" -m pytest -q -p no:cacheprovider --timeout 180 $KAFKA \
    -k 'refused or dead_letter or first_batch or kafka_consumer or scram or topic_id'
}
