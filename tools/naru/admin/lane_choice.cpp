#include "tools/naru/admin/lane_choice.hpp"

#include <algorithm>

namespace naru::tools {

std::vector<std::uint64_t> share_for(std::uint64_t to,
                                     std::map<std::uint64_t, std::vector<std::uint64_t>> lanes) {
  std::vector<std::uint64_t> share;
  const std::size_t has = lanes[to].size();
  lanes.erase(to);
  while (!lanes.empty()) {
    const auto richest =
        std::ranges::max_element(lanes, {}, [](const auto& each) { return each.second.size(); });
    if (richest->second.size() <= has + share.size() + 1) break;
    share.push_back(richest->second.back());
    richest->second.pop_back();
  }
  std::ranges::sort(share);
  return share;
}

}  // namespace naru::tools
