// broker/fleet/device/tag_change.cpp
#include "broker/fleet/device/tag_change.hpp"

#include <algorithm>
#include <set>

#include "broker/text/ascii_case.hpp"
#include "broker/text/csv_table.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

bool is_tag_text(BytesView text, std::size_t bytes_max) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\n' && c != '\t'; };
  return text.size() <= bytes_max && is_utf8(text) && std::ranges::none_of(text, is_control);
}

bool is_tag_key(BytesView key) {
  return !key.empty() && is_tag_text(key, tag_key_bytes_max) &&
         key.find_first_of("=\n\t") == BytesView::npos && key.front() != ' ' && key.back() != ' ';
}

Error tag_error(const Bytes& key, BytesView fault) {
  return {Errc::invalid, ("tag " + list_cells({key}) + " ").append(fault)};
}

}  // namespace

Result<void> check_tags(const std::vector<DeviceTag>& tags) {
  if (tags.size() > tags_max) return Error{Errc::invalid, "give at most 32 tags"};
  std::set<Bytes> keys;
  for (const auto& [key, value] : tags) {
    if (!is_tag_key(key)) {
      return tag_error(key,
                       "needs a key of 1 to 64 bytes of UTF-8, without '=', control characters and "
                       "outer spaces");
    }
    if (!is_tag_text(value, tag_value_bytes_max)) {
      return tag_error(key,
                       "needs a value of at most 256 bytes of UTF-8, without control characters");
    }
    if (!keys.insert(ascii_lower(key)).second)
      return tag_error(key, "is given twice; keys ignore letter case");
  }
  return {};
}

Result<DeviceTag> parse_tag(BytesView text) {
  const std::size_t equals = text.find('=');
  if (equals == BytesView::npos)
    return tag_error(Bytes{text}, "must be KEY=VALUE, such as depot=north");
  return DeviceTag{Bytes{text.substr(0, equals)}, Bytes{text.substr(equals + 1)}};
}

Result<DeviceTags> apply_tag_change(DeviceTags current, const TagChange& change) {
  std::vector<DeviceTag>& tags = current.tags;
  if (change.replaces) tags.clear();
  for (const DeviceTag& wanted : change.tags) {
    const auto found = std::ranges::find_if(tags, [&](const DeviceTag& each) {
      return std::ranges::equal(each.key, wanted.key, {}, lower_letter, lower_letter);
    });
    if (found == tags.end()) {
      tags.push_back(wanted);
    } else {
      found->value = wanted.value;
    }
  }
  std::erase_if(tags, [](const DeviceTag& each) { return each.value.empty(); });
  std::ranges::sort(tags, {}, &DeviceTag::key);
  NARU_INVARIANT(std::ranges::adjacent_find(tags, {}, &DeviceTag::key) == tags.end());
  std::size_t bytes = 0;
  for (const auto& [key, value] : tags) bytes += key.size() + value.size();
  if (tags.size() <= tags_max && bytes <= tag_bytes_max) return current;
  return Error{Errc::no_space, "device " + list_cells({change.device}) +
                                   " would have more than 32 tags or 2 KiB of tags; remove some"};
}

}  // namespace naru::broker
