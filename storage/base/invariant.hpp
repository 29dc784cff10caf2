// storage/base/invariant.hpp
//
// NARU_INVARIANT states what only a bug can break, in code whose wrong result does less harm than a
// stopped broker. A broken one aborts like NARU_CHECK, unless the program has set a handler. narud
// sets one that logs. The code after an invariant must therefore be safe if it is false.
//
// Any thread.
#pragma once

namespace naru {

struct BrokenInvariant {
  const char* expression;
  const char* file;
  int line;
};

using InvariantHandler = void (*)(const BrokenInvariant&);
// Call it before other threads start. Null restores the abort.
void set_invariant_handler(InvariantHandler handler);
[[gnu::cold]] void report_broken_invariant(const BrokenInvariant& broken);

}  // namespace naru

#define NARU_INVARIANT(expression)     \
  ((expression) ? static_cast<void>(0) \
                : ::naru::report_broken_invariant({#expression, __FILE__, __LINE__}))
