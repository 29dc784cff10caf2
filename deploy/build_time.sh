# shellcheck shell=bash
# Estimates how long this machine takes to compile. Sourced by deploy/run.sh and test/run.sh.

# measure_pace JOBS: prints the milliseconds that one sample file adds to a build with so many jobs.
# The samples compile side by side, so shared cores, CPU quotas and other load all count.
measure_pace() (
  local job began=${EPOCHREALTIME//[!0-9]/}
  local sample=$'#include <regex>\nstd::regex parse(const char* text) { return std::regex{text}; }'
  for ((job = 0; job < $1; job++)); do
    c++ -std=c++20 -O2 -S -o - -x c++ - <<< "$sample" > /dev/null &
  done
  wait
  echo $(((${EPOCHREALTIME//[!0-9]/} - began) / 1000 / $1))
)

# samples_to_build DIRECTORY TARGET...: prints the cost of the missing object files, in samples.
# The weights are the averages of a first build.
samples_to_build() {
  local object tenths=0
  while read -r object; do
    [ ! -e "$1/$object" ] || continue
    case $object in
      test/*) tenths=$((tenths + 34)) ;;
      *) tenths=$((tenths + 28)) ;;
    esac
  done < <(ninja -C "$1" -t commands "${@:2}" | sed -n 's/.* -o \([^ ]*\) -c .*/\1/p')
  echo $((tenths / 10))
}

# in_minutes SECONDS
in_minutes() {
  if [ "$1" -lt 90 ]; then echo "a minute"; else echo "$((($1 + 30) / 60)) minutes"; fi
}
