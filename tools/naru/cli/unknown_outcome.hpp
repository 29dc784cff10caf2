// tools/naru/cli/unknown_outcome.hpp
//
// The advice after a request that sends commands has failed, but may have been stored. No IO.
#pragma once

#include <string>

#include "storage/base/result.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// `noun` is "command" or "campaign", and `listing` is the naru command that would show it. A
// definite refusal is returned as it is.
inline Error with_repeat_advice(Error error, const char* noun, const std::string& listing,
                                const Json& request) {
  if (error.code == Errc::busy || error.code == Errc::io || error.code == Errc::unavailable) {
    error.text += std::string{"\nIf the broker has stored the "} + noun + ", it can still run. `" +
                  printable(listing) + "` shows that. Repeat it only with --id " +
                  member_cell(request, "id") + ", which makes no second " + noun + ".";
  }
  return error;
}

}  // namespace naru::tools
