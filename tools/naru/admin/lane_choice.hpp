// tools/naru/admin/lane_choice.hpp
//
// Which lanes go to a node that is to have as many as the others.
//
// Sans-IO; pure. Bounded by the lanes there are.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

namespace naru::tools {

// By the number of each member, this one among them; a member without lanes has an empty list.
// From whoever has the most, until nobody has more than one lane more than `to`.
std::vector<std::uint64_t> share_for(std::uint64_t to,
                                     std::map<std::uint64_t, std::vector<std::uint64_t>> lanes);

}  // namespace naru::tools
