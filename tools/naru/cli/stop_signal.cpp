// tools/naru/cli/stop_signal.cpp
#include "tools/naru/cli/stop_signal.hpp"

#include <csignal>
#include <initializer_list>

namespace naru::tools {
namespace {

volatile std::sig_atomic_t is_stop_requested = 0;

}  // namespace

void catch_stop_signals() {
  for (const int number : {SIGINT, SIGTERM})
    std::signal(number, [](int) { is_stop_requested = 1; });
}

bool has_stop_signal() { return is_stop_requested != 0; }

}  // namespace naru::tools
