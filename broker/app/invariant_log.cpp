// broker/app/invariant_log.cpp
#include "broker/app/invariant_log.hpp"

#include <mutex>
#include <set>
#include <string>

#include "storage/base/log.hpp"

namespace naru::broker {

void log_broken_invariant(const BrokenInvariant& broken) {
  static std::mutex mutex;
  static std::set<std::string> logged;
  const std::string place = std::string{broken.file} + ':' + std::to_string(broken.line);
  const std::lock_guard lock{mutex};
  if (!logged.insert(place).second) return;
  log(Severity::error, "invariant_broken", {{"expression", broken.expression}, {"place", place}});
}

}  // namespace naru::broker
