// broker/config/join/join_offer.cpp
#include "broker/config/join/join_offer.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include "cluster/wire/seal.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {
namespace {

bool is_safe_name(const std::string& name) {
  const std::filesystem::path path{name};
  return !name.empty() && !name.contains('\0') && path.is_relative() &&
         std::ranges::none_of(path, [](const auto& part) { return part == ".."; });
}

bool are_safe_files(const std::vector<OfferedFile>& files) {
  return std::ranges::all_of(files, is_safe_name, &OfferedFile::name);
}

bool is_valid_offer(const JoinOffer& offer) {
  const auto is_key = [](const Bytes& key) { return key.size() == cluster::seal_key_bytes; };
  const auto is_safe_path = [](const OfferedPath& path) {
    return is_safe_name(path.name) && are_safe_files(path.files);
  };
  return offer.keys.size() <= 2 && std::ranges::all_of(offer.keys, is_key) &&
         !offer.configuration.empty() && are_safe_files(offer.configuration) &&
         std::ranges::all_of(offer.paths, is_safe_path);
}

}  // namespace

Bytes encode_join_reply(const JoinReply& reply) {
  Bytes bytes;
  encode_variant(reply, bytes);
  return bytes;
}

std::optional<JoinReply> decode_join_reply(BytesView bytes) {
  JoinReply reply;
  if (!decode_variant(bytes, reply)) return std::nullopt;
  const JoinOffer* const offer = std::get_if<JoinOffer>(&reply);
  if (offer != nullptr && (offer->keys.empty() || !is_valid_offer(*offer))) return std::nullopt;
  return reply;
}

std::optional<JoinOffer> decode_site_files(BytesView bytes) {
  JoinOffer offer;
  if (!decode_fields(bytes, offer) || !is_valid_offer(offer)) return std::nullopt;
  return offer;
}

bool is_copied_option(std::string_view key) {
  // sasl_token_file is not here, because another program keeps that file current.
  constexpr auto endings = std::to_array<std::string_view>(
      {"password_file", "acl_file", "cafile", "capath", "certfile", "keyfile", "crlfile"});
  constexpr auto keys = std::to_array<std::string_view>(
      {"include_dir", "jwt_secret_file", "jwt_key_file", "psk_file", "command_signing_key",
       "device_ca", "http_dir", "proto_file", "proto_path", "lookup", "file"});
  return std::ranges::contains(keys, key) ||
         std::ranges::any_of(endings, [&](std::string_view each) { return key.ends_with(each); });
}

}  // namespace naru::broker
