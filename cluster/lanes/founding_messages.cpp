#include "cluster/lanes/founding_messages.hpp"

#include "storage/base/tagged.hpp"

namespace naru::cluster::founding {
namespace {

constexpr char format = 1;
constexpr std::uint32_t rounds_most = 1u << 30;  // One a second for 34 years; none overflows.

bool is_valid(const Ballot& ballot) {
  return ballot.round > 0 && ballot.round <= rounds_most && !ballot.node.is_nobody();
}
bool is_valid(const Decree& decree) {
  return is_valid(decree.ballot) && cluster::is_valid(decree.directory);
}
bool is_valid(const Prepare& prepare) { return is_valid(prepare.ballot); }
bool is_valid(const Promise& promise) {
  return is_valid(promise.ballot) && (!promise.accepted || is_valid(*promise.accepted));
}
bool is_valid(const Accept& accept) { return is_valid(accept.decree); }
bool is_valid(const Accepted& accepted) { return is_valid(accepted.ballot); }
bool is_valid(const Outbid& outbid) { return is_valid(outbid.promised); }
bool is_valid(const Told& told) { return cluster::is_valid(told.directory); }
bool is_valid(const JoinAsk& ask) { return !ask.node.node.is_nobody(); }
bool is_valid(const AwaitsUpgrade& awaits) { return awaits.version.number != 0; }

bool is_valid(const Kept& kept) {
  if (kept.joined) return kept == Kept{{}, {}, kept.joined} && cluster::is_valid(*kept.joined);
  if (kept.promised != Ballot{} && !is_valid(kept.promised)) return false;
  return !kept.accepted || (is_valid(*kept.accepted) && kept.accepted->ballot <= kept.promised);
}

}  // namespace

Bytes encode_message(const Message& message) {
  Bytes bytes{format};
  encode_variant(message, bytes);
  return bytes;
}

bool decode_message(BytesView bytes, Message& message) {
  return !bytes.empty() && bytes[0] == format && decode_variant(bytes.substr(1), message) &&
         std::visit([](const auto& each) { return is_valid(each); }, message);
}

Bytes encode_kept(const Kept& kept) {
  Bytes bytes{format};
  encode_fields(kept, bytes);
  return bytes;
}

bool decode_kept(BytesView bytes, Kept& kept) {
  return !bytes.empty() && bytes[0] == format && decode_fields(bytes.substr(1), kept) &&
         is_valid(kept);
}

}  // namespace naru::cluster::founding
