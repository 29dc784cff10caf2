// storage/kv/page_file.hpp
//
// PageFile is a PageStore in a file without a name. The file is created with the first page and
// closed with the last, and is never synced. Each page has a checksum. A page that cannot be read
// ends the process, whose next start rebuilds what the pages held. A released page is overwritten.
//
// File IO, on any thread. It needs up to 8 bytes of memory for each page.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "storage/kv/page_store.hpp"

namespace naru::storage {

class PageFile final : public PageStore {
 public:
  explicit PageFile(std::string directory) : directory_(std::move(directory)) {}
  ~PageFile() override;
  PageFile(const PageFile&) = delete;
  PageFile& operator=(const PageFile&) = delete;

  std::size_t page_bytes() const override;
  std::optional<Slot> write(BytesView page) override;
  Bytes read(Slot slot) const override;
  void hold(Slot slot) override;
  void release(Slot slot) override;

 private:
  bool open();

  const std::string directory_;
  mutable std::mutex mutex_;  // Guards the members below.
  int file_ = -1;
  std::vector<std::uint32_t> holders_;  // By slot.
  std::vector<Slot> free_;
};

}  // namespace naru::storage
