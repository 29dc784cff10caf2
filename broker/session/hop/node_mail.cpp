#include "broker/session/hop/node_mail.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace {

// From the sender's store time to ours. What has expired stays so.
struct Shift {
  StoreMillis sent_at, now;

  void time(StoreMillis& at) const {
    if (at != 0) at = at > sent_at ? now + (at - sent_at) : 1;
  }
  void message(Carried& carried) const {
    if (!carried.message || carried.message->view().expires_at == 0) return;
    storage::MessageView view = carried.message->view();
    time(view.expires_at);
    carried.message = storage::Message::make(view);
  }
  template <class Word>
  void operator()(Word& hop) const {
    if constexpr (requires { hop.message.message; }) message(hop.message);
    if constexpr (requires { hop.messages; }) std::ranges::for_each(hop.messages, *this);
    if constexpr (requires { hop.copies; }) std::ranges::for_each(hop.copies, *this);
    if constexpr (requires { hop.due_at; }) time(hop.due_at);
  }
  void operator()(Carried& carried) const { message(carried); }
};

// Only a cleared retained message has none.
struct HasItsMessages {
  bool operator()(const hop::RetainedCopy&) const { return true; }
  bool operator()(const hop::RetainedStore&) const { return true; }
  template <class Word>
  bool operator()(const Word& hop) const {
    if constexpr (requires { hop.message.message; }) return hop.message.message != nullptr;
    if constexpr (requires { hop.messages; }) {
      return std::ranges::all_of(hop.messages,
                                 [](const Carried& each) { return each.message != nullptr; });
    }
    return true;
  }
};

// Puts a hop behind the others of a mail, without a message that one of them has.
class Packer {
 public:
  void add(const Hop& hop, mail::Hops& mail) {
    const auto place = static_cast<std::uint32_t>(mail.hops.size());
    const auto* const append = std::get_if<hop::StreamAppend>(&hop);
    const hop::StreamAppend* const previous = std::exchange(last_append_, append);
    if (append != nullptr && previous != nullptr && place != 0 &&
        append->message.message == previous->message.message) {
      return put_shared(*append, {place, place - 1}, mail);
    }
    const auto* const deliver = std::get_if<hop::QueueDeliver>(&hop);
    if (deliver == nullptr) return put(hop, mail);
    const auto [first, is_new] = places_.try_emplace(deliver->message.message.get(), place);
    if (is_new) return put(hop, mail);
    put_shared(*deliver, {place, first->second}, mail);
  }
  void begin() { places_.clear(); }

 private:
  static void put(const Hop& hop, mail::Hops& mail) {
    mail.hops.emplace([&](Bytes& out) { encode_variant(hop, out); });
  }

  template <class Kind>
  static void put_shared(Kind hop, mail::SharedMessage shared, mail::Hops& mail) {
    hop.message = {};
    put(Hop{std::move(hop)}, mail);
    mail.shared.push_back(shared);
  }

  const hop::StreamAppend* last_append_ = nullptr;  // Null unless the last hop is an append.
  boost::unordered_flat_map<const storage::Message*, std::uint32_t> places_;
};

Carried* shareable_message(Hop& hop) {
  if (auto* const deliver = std::get_if<hop::QueueDeliver>(&hop)) return &deliver->message;
  auto* const append = std::get_if<hop::StreamAppend>(&hop);
  return append == nullptr ? nullptr : &append->message;
}

// False: there is no such hop, or none with a message.
bool share(const std::vector<mail::SharedMessage>& shared, std::span<Hop> hops) {
  return std::ranges::all_of(shared, [&](const mail::SharedMessage& each) {
    if (each.hop >= hops.size() || each.from >= each.hop) return false;
    auto* const to = shareable_message(hops[each.hop]);
    const auto* const from = shareable_message(hops[each.from]);
    if (to != nullptr && from != nullptr) *to = *from;
    return to != nullptr && from != nullptr;
  });
}

}  // namespace

Bytes encode_mail(const NodeMail& mail) {
  Bytes bytes;
  encode_variant(mail, bytes);
  return bytes;
}

std::vector<Bytes> encode_hops(Place to, StoreMillis now, const std::vector<Hop>& hops) {
  std::vector<Bytes> mails;
  constexpr std::size_t usual_hop_bytes = 384;
  NodeMail whole = mail::Hops{shard_in(to), now, {}, {}};
  auto& mail = std::get<mail::Hops>(whole);
  mail.hops.reserve(std::min(hops.size() * usual_hop_bytes, mail_bytes + mail_bytes / 8));
  Packer packer;
  for (const Hop& hop : hops) {
    packer.add(hop, mail);
    if (mail.hops.bytes().size() < mail_bytes && &hop != &hops.back()) continue;
    Bytes& encoded = mails.emplace_back();
    encoded.reserve(mail.hops.bytes().size() +
                    (mail.shared.size() + 4) * ByteWriter::leb_bytes_max);
    encode_variant(whole, encoded);
    mail.hops.clear();
    mail.shared.clear();
    packer.begin();
  }
  return mails;
}

std::vector<Bytes> encode_routes(std::vector<RouteNews> news, MemberNumber of) {
  std::vector<Bytes> mails;
  std::vector<RouteNews> some;
  std::size_t bytes = 0;
  for (RouteNews& one : news) {
    bytes += one.filter.size() + sizeof one;
    some.push_back(std::move(one));
    if (bytes < mail_bytes && &one != &news.back()) continue;
    if (of == 0) {
      mails.push_back(encode_mail(mail::Routes{std::exchange(some, {})}));
    } else {
      mails.push_back(encode_mail(mail::RoutesOf{of, std::exchange(some, {})}));
    }
    bytes = 0;
  }
  return mails;
}

bool decode_mail(BytesView bytes, NodeMail& mail) { return decode_variant(bytes, mail); }

bool decode_hops(const mail::Hops& mail, StoreMillis now, std::vector<Hop>& hops) {
  const Shift shift{mail.sent_at, now};
  const std::size_t before = hops.size();
  hops.reserve(before + mail.hops.size());
  const bool are_hops = mail.hops.each(
      [&hops](BytesView bytes) { return decode_variant(bytes, hops.emplace_back()); });
  if (!are_hops) return false;
  const std::span<Hop> own = std::span{hops}.subspan(before);
  if (!share(mail.shared, own)) return false;
  for (Hop& hop : own) {
    if (!std::visit(HasItsMessages{}, hop)) return false;
    if (mail.sent_at != now) std::visit(shift, hop);
  }
  return true;
}

}  // namespace naru::broker
