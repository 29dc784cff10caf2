# shellcheck shell=bash
# Sourced by the scripts that compile.

# A compiler of these sources may take 1.3 GB: no more at once than fit into memory.
build_jobs() {
  local cores memory_kb fit
  cores=$(nproc)
  memory_kb=$(awk '/^MemAvailable:/ {print $2}' /proc/meminfo)
  fit=$((memory_kb / 1300000))
  [ "$fit" -ge 1 ] || fit=1
  echo $((fit < cores ? fit : cores))
}
