// storage/base/invariant.cpp
#include "storage/base/invariant.hpp"

#include "storage/base/check.hpp"

namespace naru {
namespace {

InvariantHandler invariant_handler = nullptr;

}  // namespace

void set_invariant_handler(InvariantHandler handler) { invariant_handler = handler; }

void report_broken_invariant(const BrokenInvariant& broken) {
  if (invariant_handler == nullptr) check_failed(broken.expression, broken.file, broken.line);
  invariant_handler(broken);
}

}  // namespace naru
