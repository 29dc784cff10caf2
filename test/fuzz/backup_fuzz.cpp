// test/fuzz/backup_fuzz.cpp
//
// Goal: nothing in a backup's destination crashes its reader, or makes a restore write outside its
// directory. Method: the input is read as each thing that a destination returns.

#include <cstddef>
#include <cstdint>
#include <filesystem>

#include "broker/backup/backup_key.hpp"
#include "broker/backup/backup_manifest.hpp"
#include "broker/config/join/join_offer.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/check.hpp"

namespace {

using namespace naru::broker;

void check_inside(const naru::Bytes& path) {
  const auto whole = (std::filesystem::path{"/data"} / path).lexically_normal();
  NARU_CHECK((whole.string() + '/').starts_with("/data/"));
}

void check_manifest(const BackupManifest& manifest) {
  for (const BackupEntry& entry : manifest.entries) {
    check_inside(entry.path);
    for (const naru::Bytes& chunk : entry.chunks) check_inside(chunk);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::BytesView input{reinterpret_cast<const char*>(data), size};
  NARU_CHECK(!BackupKey{naru::Bytes(32, 'k')}.open("name", input));
  // No mutation finds the checksum before a frame.
  static_cast<void>(BackupKey{}.open("", '\0' + sha256(input) + naru::Bytes{input}));
  if (const auto head = decode_backup_head(input))
    NARU_CHECK(decode_backup_head(encode_backup_head(*head)).has_value());
  if (const auto manifest = decode_backup_manifest(input)) check_manifest(*manifest);
  if (const auto site = decode_site_files(input)) {
    for (const OfferedFile& file : site->configuration) check_inside(file.name);
  }
  static_cast<void>(parse_object_listing(input));
  return 0;
}
