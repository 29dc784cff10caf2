// test/broker/net/http_client/http_turns_test.cpp
//
// Goal: one client's many questions hold up neither CONNECTs nor other clients. Method: questions
// in, and in which order they are asked.

#include "broker/net/http_client/http_turns.hpp"

#include <vector>

#include <catch2/catch.hpp>

namespace naru::broker::http_turns_test {
namespace {

HttpQuestion right(const std::string& client, const std::string& body = {}) {
  return {"", body, Millis{2'000}, {}, client, false};
}

HttpQuestion connect(const std::string& client) {
  return {"", "", Millis{2'000}, {}, client, true};
}

struct Turns {
  void add(const std::string& client, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) REQUIRE(turns.add(right(client), now));
  }
  // Whose questions are asked now.
  std::vector<std::string> ask() {
    std::vector<std::string> clients;
    while (auto turn = turns.next(now)) {
      CHECK_FALSE(turn->is_late);
      clients.push_back(turn->question.client);
      asked.push_back(std::move(turn->question));
    }
    return clients;
  }
  void answer_first() {
    turns.ended(asked.front());
    asked.erase(asked.begin());
  }

  HttpTurns turns;
  Instant now{Duration{1'000'000}};
  std::vector<HttpQuestion> asked;
};

}  // namespace

TEST_CASE("Of one client only so many questions are asked at a time, in order", "[http]") {
  HttpTurns turns;
  const Instant now{Duration{0}};
  for (int i = 0; i < 20; ++i) REQUIRE(turns.add(right("a", std::to_string(i)), now));
  std::vector<HttpQuestion> asked;
  while (auto turn = turns.next(now)) asked.push_back(std::move(turn->question));
  REQUIRE(asked.size() == HttpTurns::of_one_most);
  for (std::size_t i = 0; i < asked.size(); ++i) CHECK(asked[i].body == std::to_string(i));
  turns.ended(asked[3]);
  const auto turn = turns.next(now);
  REQUIRE(turn);
  CHECK(turn->question.body == "16");
  CHECK_FALSE(turns.next(now));
}

TEST_CASE("Clients take turns, whoever asked first and most", "[http]") {
  Turns turns;
  turns.add("a", 1'000);
  turns.add("b", 2);
  turns.add("c", 1);
  const auto first = turns.ask();
  REQUIRE(first.size() == HttpTurns::of_one_most + 3);
  CHECK(std::vector<std::string>(first.begin(), first.begin() + 6) ==
        std::vector<std::string>{"a", "b", "c", "a", "b", "a"});
  turns.answer_first();
  CHECK(turns.ask() == std::vector<std::string>{"a"});
}

TEST_CASE("CONNECTs go first and keep places that rights do not get", "[http]") {
  Turns turns;
  for (const char* const client : {"a", "b", "c", "d"}) turns.add(client, 1'000);
  CHECK(turns.ask().size() == HttpTurns::rights_most);
  REQUIRE(turns.turns.add(connect("e"), turns.now));
  CHECK(turns.ask() == std::vector<std::string>{"e"});
  for (int i = 0; i < 30; ++i) REQUIRE(turns.turns.add(connect("f"), turns.now));
  CHECK(turns.ask().size() == HttpTurns::at_service_most - HttpTurns::rights_most - 1);
  turns.answer_first();
  CHECK(turns.ask() == std::vector<std::string>{"f"});
}

TEST_CASE("Where one client has filled the line, another one's questions are taken", "[http]") {
  Turns turns;
  turns.add("a", limits::http_calls);
  CHECK_FALSE(turns.turns.add(right("a"), turns.now));
  turns.add("b", HttpTurns::of_one_most);
  CHECK_FALSE(turns.turns.add(right("b"), turns.now));
  CHECK(turns.turns.add(connect("c"), turns.now));
  // All of it comes to its turn, and then there is room again.
  std::size_t count = turns.ask().size();
  while (!turns.asked.empty()) {
    turns.answer_first();
    count += turns.ask().size();
  }
  CHECK(count == limits::http_calls + HttpTurns::of_one_most + 1);
  CHECK(turns.turns.add(right("a"), turns.now));
}

TEST_CASE("A question whose turn comes too late is not asked", "[http]") {
  HttpTurns turns;
  const Instant now{Duration{0}};
  REQUIRE(turns.add(right("a"), now));
  REQUIRE(turns.add(right("a"), now));
  const auto in_time = turns.next(now + Seconds{20});
  REQUIRE(in_time);
  CHECK_FALSE(in_time->is_late);
  const auto late = turns.next(now + Seconds{20} + Millis{1});
  REQUIRE(late);
  CHECK(late->is_late);
}

}  // namespace naru::broker::http_turns_test
