// storage/kv/page_file.cpp
#include "storage/kv/page_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <tuple>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"
#include "storage/base/log.hpp"

namespace naru::storage {
namespace {

constexpr std::size_t slot_bytes = 4096;  // A checksum and a page.
constexpr std::size_t page_checksum_bytes = sizeof(std::uint32_t);

off_t offset_of_slot(PageStore::Slot slot) { return static_cast<off_t>(slot) * off_t{slot_bytes}; }

}  // namespace

PageFile::~PageFile() {
  if (file_ >= 0) ::close(file_);
}

std::size_t PageFile::page_bytes() const { return slot_bytes - page_checksum_bytes; }

// Not every file system has O_TMPFILE. A file that a crash leaves here is empty, and is reused.
bool PageFile::open() {
  const std::string path = directory_ + "/pages";
  file_ = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file_ >= 0) ::unlink(path.c_str());
  return file_ >= 0;
}

std::optional<PageStore::Slot> PageFile::write(BytesView page) {
  NARU_CHECK(page.size() == page_bytes());
  Bytes block;
  ByteWriter{block}.u32(crc32c(page));
  block.append(page);
  const std::lock_guard lock{mutex_};
  if (file_ < 0 && !open()) return std::nullopt;
  const Slot slot = free_.empty() ? static_cast<Slot>(holders_.size()) : free_.back();
  if (::pwrite(file_, block.data(), block.size(), offset_of_slot(slot)) != std::ssize(block))
    return std::nullopt;
  free_.empty() ? holders_.push_back(0) : free_.pop_back();
  holders_[slot] = 1;
  return slot;
}

Bytes PageFile::read(Slot slot) const {
  Bytes block(slot_bytes, '\0');
  const std::lock_guard lock{mutex_};
  const bool is_whole =
      ::pread(file_, block.data(), block.size(), offset_of_slot(slot)) == std::ssize(block);
  const std::uint32_t checksum = ByteReader{block}.u32();
  block.erase(0, page_checksum_bytes);
  if (is_whole && checksum == crc32c(block)) return block;
  log(Severity::error, "queue_index_unreadable", {{"directory", directory_}});
  std::_Exit(1);
}

void PageFile::hold(Slot slot) {
  const std::lock_guard lock{mutex_};
  ++holders_[slot];
}

void PageFile::release(Slot slot) {
  const std::lock_guard lock{mutex_};
  if (--holders_[slot] != 0) return;
  free_.push_back(slot);
  if (free_.size() != holders_.size()) {
    // The page may have data that was erased. A failure leaves it until the slot is used again.
    static constexpr std::array<char, slot_bytes> zeros{};
    std::ignore = ::pwrite(file_, zeros.data(), zeros.size(), offset_of_slot(slot));
    return;
  }
  ::close(std::exchange(file_, -1));
  holders_ = std::vector<std::uint32_t>{};
  free_ = std::vector<Slot>{};
}

}  // namespace naru::storage
