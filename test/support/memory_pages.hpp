// test/support/memory_pages.hpp
//
// MemoryPages is a PageStore for tests. Its pages can be tiny, so that short queues need several.
#pragma once

#include <map>

#include "storage/base/check.hpp"
#include "storage/kv/page_store.hpp"

namespace naru::test {

class MemoryPages final : public storage::PageStore {
 public:
  // Every `failing_write`th write fails, as on a full disk; none if that is 0.
  explicit MemoryPages(std::size_t page_bytes, std::size_t failing_write = 0)
      : page_bytes_(page_bytes), failing_write_(failing_write) {}

  std::size_t page_bytes() const override { return page_bytes_; }
  std::optional<Slot> write(BytesView page) override {
    NARU_CHECK(page.size() == page_bytes_);
    ++writes_;
    if (failing_write_ != 0 && writes_ % failing_write_ == 0) return std::nullopt;
    pages_[writes_] = {Bytes{page}, 1};
    return writes_;
  }
  Bytes read(Slot slot) const override { return pages_.at(slot).bytes; }
  void hold(Slot slot) override { ++pages_.at(slot).holders; }
  void release(Slot slot) override {
    if (--pages_.at(slot).holders == 0) pages_.erase(slot);
  }

  std::size_t size() const { return pages_.size(); }
  std::size_t writes() const { return writes_; }

 private:
  struct Page {
    Bytes bytes;
    std::size_t holders = 0;
  };

  const std::size_t page_bytes_, failing_write_;
  std::map<Slot, Page> pages_;
  Slot writes_ = 0;
};

}  // namespace naru::test
