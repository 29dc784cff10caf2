// test/broker/session/hop/node_mail_test.cpp
//
// Goal: what one node says another understands, with its own idea of time; and what is no mail
// changes nothing. Method: samples of hops there and back between two clocks; every prefix and
// many changed bytes.

#include "broker/session/hop/node_mail.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "storage/base/tagged.hpp"
#include "test/broker/session/hop/hop_samples.hpp"

namespace naru::broker::node_mail_test {
namespace {

Carried message_until(StoreMillis expires_at) {
  storage::MessageView view;
  view.topic = "a";
  view.expires_at = expires_at;
  return storage::Message::make(view);
}

std::vector<Hop> heard(const std::vector<Bytes>& mails, StoreMillis now) {
  std::vector<Hop> hops;
  for (const Bytes& bytes : mails) {
    NodeMail mail;
    REQUIRE(decode_mail(bytes, mail));
    REQUIRE(decode_hops(std::get<mail::Hops>(mail), now, hops));
  }
  return hops;
}

}  // namespace

TEST_CASE("Hops come to another node as they were", "[mail]") {
  const std::vector<Hop> sent = test::sample_hops();
  const std::vector<Bytes> bytes = encode_hops(place_of(7, 3), 5'000, sent);
  NodeMail mail;
  REQUIRE(decode_mail(bytes.front(), mail));
  CHECK(std::get<mail::Hops>(mail).shard == 3);
  const std::vector<Hop> came = heard(bytes, 5'000);
  REQUIRE(came.size() == sent.size());
  for (std::size_t i = 0; i < sent.size(); ++i) {
    Bytes before, after;
    encode_variant(sent[i], before);
    encode_variant(came[i], after);
    CHECK(before == after);
  }
}

// A link takes no message of more than 4 MiB.
TEST_CASE("What one turn has for a node is cut into mails of some size", "[mail]") {
  storage::MessageView view;
  const Bytes payload(50'000, 'x');
  view.payload = payload;
  const auto message = storage::Message::make(view);
  const std::vector<Hop> sent(100, hop::RetainedPut{message, {}});
  const std::vector<Bytes> mails = encode_hops(0, 5'000, sent);
  CHECK(mails.size() > 10);
  for (const Bytes& mail : mails) CHECK(mail.size() < mail_bytes + 60'000);
  CHECK(heard(mails, 5'000).size() == sent.size());

  const std::vector<RouteNews> news(
      1'000, {RouteNews::Kind::wanted, Route::Kind::lane, 7, Bytes(4'000, 'f')});
  std::vector<RouteNews> came;
  for (const Bytes& bytes : encode_routes(news)) {
    CHECK(bytes.size() < mail_bytes + 5'000);
    NodeMail mail;
    REQUIRE(decode_mail(bytes, mail));
    const auto& some = std::get<mail::Routes>(mail).news;
    came.insert(came.end(), some.begin(), some.end());
  }
  CHECK((came == news));
}

TEST_CASE("A message that many sessions get goes to their node once", "[mail]") {
  storage::MessageView view;
  const Bytes payload(10'000, 'x');
  view.payload = payload;
  view.expires_at = 5'300;
  const auto message = storage::Message::make(view);
  std::vector<Hop> sent;
  for (ConnectionId each = 1; each <= 30; ++each) {
    sent.emplace_back(hop::QueueDeliver{each, 1, 7, 1, false, message, {}});
    sent.emplace_back(hop::QueueRelease{each, 3});
  }
  const std::vector<Bytes> mails = encode_hops(0, 5'000, sent);
  CHECK(mails.size() == 1);
  CHECK(mails.front().size() < 12'000);
  const std::vector<Hop> came = heard({mails[0], mails[0]}, 100);  // One behind the other.
  REQUIRE(came.size() == 2 * sent.size());
  for (std::size_t i = 0; i < came.size(); i += 2) {
    const auto& deliver = std::get<hop::QueueDeliver>(came[i]);
    CHECK(deliver.connection == i % sent.size() / 2 + 1);
    CHECK(deliver.message.message->view().payload == payload);
    CHECK(deliver.message.message->view().expires_at == 400);
  }
  for (const mail::SharedMessage& wrong :
       {mail::SharedMessage{0, 0}, {0, 2}, {1, 0}, {2, 1}, {99, 0}}) {
    NodeMail mail;
    REQUIRE(decode_mail(mails.front(), mail));
    std::get<mail::Hops>(mail).shared.push_back(wrong);
    std::vector<Hop> hops;
    CHECK_FALSE(decode_hops(std::get<mail::Hops>(mail), 100, hops));
  }
}

// Each node has a store time of its own; what is left of a message's time is the same.
TEST_CASE("An expiry is turned into the reader's store time", "[mail]") {
  const std::vector<Hop> sent{
      hop::Forward{message_until(5'300), {}, Route::Kind::connection, true, {}, Repeat::none, {}},
      hop::Forward{message_until(0), {}, Route::Kind::connection, true, {}, Repeat::none, {}},
      hop::Forward{message_until(4'000), {}, Route::Kind::connection, true, {}, Repeat::none, {}},
      hop::PublishLater{1, 2, 3, 4, 6'000, message_until(9'000), {}},
      hop::RetainedWalked{{{1, "a", message_until(5'700)}}, 0, {}}};
  const std::vector<Hop> came = heard(encode_hops(0, 5'000, sent), 100);
  const auto expiry = [&](std::size_t i) {
    return std::get<hop::Forward>(came[i]).message.message->view().expires_at;
  };
  CHECK(expiry(0) == 400);
  CHECK(expiry(1) == 0);
  CHECK(expiry(2) == 1);  // Long ago.
  CHECK(std::get<hop::PublishLater>(came[3]).due_at == 1'100);
  CHECK(std::get<hop::PublishLater>(came[3]).message.message->view().expires_at == 4'100);
  const auto& copies = std::get<hop::RetainedWalked>(came[4]).copies;
  CHECK(copies.front().message.message->view().expires_at == 800);
}

TEST_CASE("What is no mail is refused", "[mail]") {
  const Bytes whole = encode_hops(1, 5'000, test::sample_hops()).front();
  NodeMail mail;
  for (std::size_t size = 0; size < whole.size(); ++size) {
    CHECK_FALSE(decode_mail(BytesView{whole}.substr(0, size), mail));
  }
  Rng rng{1};
  for (int i = 0; i < 20'000; ++i) {
    Bytes changed = whole;
    changed[rng.below(changed.size())] = static_cast<char>(rng.below(256));
    std::vector<Hop> hops;
    if (decode_mail(changed, mail) && std::holds_alternative<mail::Hops>(mail)) {
      decode_hops(std::get<mail::Hops>(mail), 100, hops);
    }
  }
}

}  // namespace naru::broker::node_mail_test
