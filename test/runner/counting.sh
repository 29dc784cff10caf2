# shellcheck shell=bash
# Runs test programs and counts their results. Sourced by test/run.sh.
#
# A stage reports with `count PASSED FAILED [SKIPPED]`. A stage that reports nothing counts as one
# test.

count() { echo "$1 $2 ${3:-0}" >> "$LOGS/$NARU_STAGE.counts"; }

# number_before WORD TEXT: prints the number in front of the word, or 0.
number_before() {
  local found
  found=$(grep -oE "[0-9]+ $1" <<< "$2" | head -n 1 | cut -d' ' -f1)
  echo "${found:-0}"
}

# Runs a command whose last line says "N passed, M failed".
run_counting() {
  local code last out=$LOGS/$NARU_STAGE.out
  "$@" 2>&1 | tee "$out"
  code=${PIPESTATUS[0]}
  last=$(tail -n 1 "$out")
  count "$(number_before passed "$last")" "$(number_before failed "$last")"
  return "$code"
}

# run_pytest WORKERS ARGUMENT...: with 0 workers the tests run one after another.
run_pytest() {
  local code last failed workers=$1 out=$LOGS/$NARU_STAGE.pytest
  shift
  "$PYTHON" -m pytest -q -p no:cacheprovider --timeout 180 -n "$workers" --dist loadgroup \
    --durations=15 "$@" 2>&1 | tee "$out"
  code=${PIPESTATUS[0]}
  last=$(grep -E '[0-9]+ (passed|failed|skipped|error)' "$out" | tail -n 1)
  failed=$(($(number_before failed "$last") + $(number_before error "$last")))
  [ "$code" -ne 0 ] && [ "$failed" -eq 0 ] && failed=1
  count "$(number_before passed "$last")" "$failed" "$(number_before skipped "$last")"
  return "$code"
}

# list_catch2_tests PROGRAM [FILTER]
list_catch2_tests() {
  if [[ $("$1" --help) == *--list-test-names-only* ]]; then
    "$@" --list-test-names-only  # Catch2 2. Its exit status is the number of tests.
  else
    "$@" --list-tests --verbosity quiet
  fi
}

# run_catch2 PROCESSES PROGRAM [FILTER]: a few tests take most of the time, so the tests are cut
# into many more parts than there are processes.
run_catch2() {
  local part parts code last failed all=0 processes=$1 program=$2 out=$LOGS/$NARU_STAGE.catch2
  shift
  list_catch2_tests "$@" > "$out" 2>&1
  parts=$(head -n $((12 * processes)) "$out" | wc -l)
  [ "$parts" -gt 0 ] || { echo "$program lists no tests"; return 1; }
  for ((part = 0; part < parts; part++)); do
    awk -v of="$parts" -v part="$part" 'NR % of == part' "$out" |
      sed 's/[,"\\]/\\&/g' > "$out.$part.names"  # These characters are special in a test filter.
    [ "$part" -lt "$processes" ] || wait -n
    { "$program" --durations no --input-file "$out.$part.names"; echo $? > "$out.$part.code"; } \
      > "$out.$part" 2>&1 &
  done
  wait
  for ((part = 0; part < parts; part++)); do
    code=$(< "$out.$part.code")
    grep -v '^Filters: ' "$out.$part"
    if grep -q '^No test cases matched' "$out.$part"; then code=1; fi  # A listed test did not run.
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
