// test/broker/session/leader/command_senders_test.cpp
//
// Goal: a limited token's command is delivered only while the shard knows that the token is valid.
// Method: the core of one shard and one connection, with lists of tokens that the test supplies.

#include "broker/session/leader/command_quota.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::command_senders_test {

using namespace command_dialogue;  // NOLINT: the vocabulary of this file.

constexpr std::uint64_t token_version = 5;

struct Rental : Bench {
  explicit Rental(std::uint32_t session_expiry) {
    connect(session_expiry);
    subscribe();
    commit();
  }
  void send_as_renter() {
    NewCommand command{Bytes{device}, "renter", "unlock", "null", {}, 60'000, 60'000};
    command.sender = {"token:renter", "r", true, token_version};
    core.lanes().submit(command, 1);
    core.end_turn();
    commit();
  }
  void know(const std::set<Bytes>& ids, std::uint64_t version, StoreMillis trusted_until) {
    const auto known = std::make_shared<LimitedTokens::Ids>();
    for (const Bytes& id : ids) known->put(id, {});
    core.lanes().commands().senders().use_tokens({known, version, trusted_until});
    turn(2'000);
    commit();
  }
  std::size_t delivered() { return said(PacketType::publish).size(); }
};

TEST_CASE("A command waits until its token is known, and delays no other", "[session][command]") {
  Rental rental{GENERATE(0u, for_ever)};
  SECTION("before the first list") {}
  SECTION("with a list that is older than the token") { rental.know({}, token_version - 1, 9'000); }
  SECTION("after the lease of the list") { rental.know({"r"}, token_version, 2'000); }
  rental.send_as_renter();
  rental.turn(2'000);
  rental.commit();
  CHECK(rental.delivered() == 0);
  CHECK(rental.state("renter") == CommandState::queued);

  rental.submit("backend");
  rental.commit();
  CHECK(rental.delivered() == 1);

  rental.know({"r"}, token_version, 9'000);
  CHECK(rental.delivered() == 1);
  rental.know({"r"}, token_version, 10'000);
  CHECK(rental.delivered() == 0);
}

TEST_CASE("An uncommitted command counts as open", "[session][command]") {
  Rental rental{0};
  storage::CommandRow row;
  row.device = Bytes{device};
  row.steps = {{CommandState::queued, 1'000}};
  for (std::size_t number = 1; number < open_commands_max; ++number) {
    row.id = std::to_string(number);
    rental.lane().ledger().put(row);
  }
  NewCommand command{Bytes{device}, "last", "unlock", "null", {}, 60'000, 60'000};
  CHECK_FALSE(rental.core.lanes().commands().check_room(command));
  rental.core.lanes().submit(command, 1);
  command.id = "beyond";
  const QuotaRefusal refusal =
      rental.core.lanes().commands().check_room(command).value_or(QuotaRefusal{});
  CHECK(refusal.text.contains("10,000"));
  CHECK(refusal.is_passing);
}

TEST_CASE("A command that arrives after the revocation is cancelled", "[session][command]") {
  Rental rental{GENERATE(0u, for_ever)};
  rental.know({"successor"}, token_version + 1, 9'000);
  rental.send_as_renter();
  rental.turn(2'000);
  rental.commit_once(Errc::no_space);
  for (StoreMillis at = 3'000; at < 8'000; at += 1'000) {
    rental.turn(at);
    rental.commit();
  }
  CHECK(rental.state("renter") == CommandState::cancelled);
  CHECK(rental.delivered() == 0);
}

}  // namespace naru::broker::command_senders_test
