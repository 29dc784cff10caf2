// broker/config/join/join_offer.hpp
//
// What a member replies to a machine that has shown a join token: the cluster's keys and members,
// the member's configuration, and the files which that configuration names.
//
// The name of a file is relative to the directory of the main configuration file, and cannot leave
// that directory. So a member cannot make the joining machine write anywhere else.
//
// An encrypted backup stores an offer as the files of its site, so the fields are a stored format.
//
// No IO. Any thread.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct OfferedFile {
  std::string name;
  Bytes content;

  template <class Archive>
  void fields(Archive& a) {
    a(name, content);
  }
};

// A file or directory that an option names.
struct OfferedPath {
  std::string value;  // As the configuration has it.
  std::string name;
  bool is_directory = false;
  bool is_outside = false;  // Of the member's configuration directory. `name` is then in copied/.
  std::vector<OfferedFile> files{};

  template <class Archive>
  void fields(Archive& a) {
    a(value, name, is_directory, is_outside, files);
  }
};

struct OfferedMember {
  std::string name, address;
  bool is_reachable = false;

  template <class Archive>
  void fields(Archive& a) {
    a(name, address, is_reachable);
  }
};

struct JoinOffer {
  std::vector<Bytes> keys;
  std::vector<OfferedMember> members;
  std::string host;                        // Of the member that replies.
  std::vector<OfferedFile> configuration;  // The main file is the first.
  std::vector<OfferedPath> paths;

  template <class Archive>
  void fields(Archive& a) {
    a(keys, members, host, configuration, paths);
  }
};

struct JoinRefusal {
  std::string reason;

  template <class Archive>
  void fields(Archive& a) {
    a(reason);
  }
};

// The order is a wire format.
using JoinReply = std::variant<JoinOffer, JoinRefusal>;

Bytes encode_join_reply(const JoinReply& reply);
// An offer that it returns has a main file, one or two valid keys, and only safe names.
std::optional<JoinReply> decode_join_reply(BytesView bytes);
// The same for the fields of an offer in a backup, which has no key if it is of a single node.
std::optional<JoinOffer> decode_site_files(BytesView bytes);

// Returns true if the option names a file or directory that a join copies.
bool is_copied_option(std::string_view key);

}  // namespace naru::broker
