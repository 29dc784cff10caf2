// test/storage/kv/page_file_test.cpp
#include "storage/kv/page_file.hpp"

#include <catch2/catch.hpp>

#include "test/storage/kv/scratch_directory.hpp"

namespace naru::storage::page_file_test {

TEST_CASE("A page lasts as long as its last reference, in a file without a name", "[kv]") {
  const ScratchDirectory directory;
  PageFile file{directory.path("")};
  const auto page_of = [&](char filling) { return Bytes(file.page_bytes(), filling); };
  for (int round = 0; round < 2; ++round) {  // The file is closed in between.
    StoredPage first{file, page_of('a')};
    StoredPage second{file, page_of('b')};
    const StoredPage copy = first;
    first = second = {};
    const StoredPage third{file, page_of('c')}, fourth{file, page_of('d')};
    CHECK(copy.read() == page_of('a'));
    CHECK(third.read() == page_of('c'));
    CHECK(fourth.read() == page_of('d'));
    CHECK(std::filesystem::is_empty(directory.path("")));
  }
}

TEST_CASE("A page that cannot be written is empty", "[kv]") {
  const ScratchDirectory directory;
  PageFile file{directory.path("missing")};
  CHECK(StoredPage{file, Bytes(file.page_bytes(), 'a')}.empty());
}

}  // namespace naru::storage::page_file_test
