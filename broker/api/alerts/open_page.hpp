// broker/api/alerts/open_page.hpp
//
// What the lists of open alerts and of open trips share. A page is sorted by device and name, and
// its `next` is NAME/DEVICE of the last entry. Another order puts a rank of digits and a slash
// first.
//
// No IO. Used on a shard, and on shard 0 to merge.
#pragma once

#include <map>

#include "broker/calls/call.hpp"

namespace naru::broker {

struct OpenKey {
  Bytes rank, device, name;

  auto operator<=>(const OpenKey&) const = default;
  static OpenKey parse(BytesView cursor, bool is_ranked);
  Bytes cursor() const { return (rank.empty() ? "" : rank + "/") + name + "/" + device; }
};

struct OpenQuery {
  Bytes name, device, pattern;  // Each is empty for all.
  OpenKey after;
  std::size_t limit = 0;

  // `noun` is the parameter with the name.
  static Result<OpenQuery> parse(const Query& query, const char* noun, bool is_ranked = false);
  bool selects(BytesView its_device, BytesView its_name) const;
};

// Keeps the first entries after the query's cursor, and one more if there is one.
template <class Entry>
class OpenPage {
 public:
  explicit OpenPage(const OpenQuery& query) : query_(query) {}

  // These two serve a scan in the order of the devices.
  BytesView first_device() const { return std::max<BytesView>(query_.after.device, query_.device); }
  bool is_beyond(const Bytes& device) const {
    return (!query_.device.empty() && device != query_.device) ||
           (is_full() && device > entries_.rbegin()->first.device);
  }

  // Returns false if the key is outside the page.
  bool add(OpenKey key, Entry& entry) {
    if (key <= query_.after || (is_full() && key > entries_.rbegin()->first)) return false;
    entries_.emplace(std::move(key), std::move(entry));
    if (entries_.size() > query_.limit + 1) entries_.erase(std::prev(entries_.end()));
    return true;
  }
  const std::map<OpenKey, Entry>& entries() const { return entries_; }

 private:
  bool is_full() const { return entries_.size() > query_.limit; }

  const OpenQuery& query_;
  std::map<OpenKey, Entry> entries_;
};

// Joins the pages of shards or nodes.
Json merge_open_pages(const std::vector<Json>& parts, const char* list, const OpenQuery& query,
                      bool is_ranked, const std::function<OpenKey(const Json&)>& key_of);

}  // namespace naru::broker
