// cluster/lanes/move_failure.hpp
//
// MoveFailure says why lanes did not move. The member that it is about stays a number, so that the
// API can write the sentence with the member's name too.
//
// No IO. A value.
#pragma once

#include <string>

#include "cluster/lanes/directory.hpp"

namespace naru::cluster {

// The sentence is `before`, the member if there is one, and `after`. It is empty after a success.
struct MoveFailure {
  std::string before{};
  MemberNumber member = 0;  // 0 if the sentence names no member.
  std::string after{};

  bool empty() const { return before.empty() && member == 0; }
  // Returns the sentence with `label` in the member's place.
  std::string text(const std::string& label) const {
    return member == 0 ? before : before + label + after;
  }
  // Returns the sentence with the member as "node 4".
  std::string text() const { return text("node " + std::to_string(member)); }
};

}  // namespace naru::cluster
