// test/broker/session/command/command_ending_test.cpp
//
// Goal: the results that releases have stored keep their meaning. Method: the texts are literal.

#include "broker/session/command/command_ending.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::command_ending_test {
namespace {

using Kind = CommandEnding::Kind;

CommandRow ended(CommandState state, BytesView result) {
  CommandRow row;
  row.steps = {{CommandState::queued, 1}, {state, 2}};
  row.result = Bytes{result};
  return row;
}

}  // namespace

TEST_CASE("a guard's rejection stays one, and hides its values", "[session][command]") {
  constexpr BytesView stored = R"({"reason":"guard: speed = 0 does not hold: speed is 48"})";
  const CommandRow row = ended(CommandState::rejected, stored);
  CHECK(guard_reason("speed is not reported") == "guard: speed is not reported");
  CHECK(ending_of(row).kind == Kind::guard);
  CHECK(result_for_clients(row) == R"({"reason":"guard: the condition is not met"})");
  CHECK(erased_result(row) == R"({"reason":"guard: the values were erased"})");
  const CommandRow erased = ended(CommandState::rejected, erased_result(row));
  CHECK(ending_of(erased).kind == Kind::erased_guard);
  CHECK(result_for_clients(erased) == result_for_clients(row));
  CHECK(ending_of(ended(CommandState::failed, stored)).kind == Kind::plain);
  CHECK(ending_of(ended(CommandState::running, stored)).kind == Kind::open);
}

TEST_CASE("a device's own rejection is shown, and erased whole", "[session][command]") {
  const CommandRow row = ended(CommandState::rejected, R"({"reason":"guard rail"})");
  CHECK(ending_of(row).kind == Kind::plain);
  CHECK(result_for_clients(row) == row.result);
  CHECK(erased_result(row).empty());
}

TEST_CASE("only a withdrawn command has a late result", "[session][command]") {
  const Bytes result = late_result(77, CommandState::succeeded, "1");
  CHECK(result == R"({"reported_at":77,"reason":"the device already had the command",)"
                  R"("state":"succeeded","result":1})");
  for (const CommandState state : {CommandState::cancelled, CommandState::superseded}) {
    CHECK(ending_of(ended(state, result)).kind == Kind::late_result);
    CHECK(ending_of(ended(state, result)).reported_at == WallMillis{77});
    CHECK(ending_of(ended(state, result)).reported_state == CommandState::succeeded);
  }
  CHECK(ending_of(ended(CommandState::succeeded, result)).kind == Kind::plain);
  CHECK_FALSE(ending_of(ended(CommandState::cancelled, "")).reported_at);
}

}  // namespace naru::broker::command_ending_test
