// /v1/rules and the way back from the dead letters: what rules make of messages.

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/api/streams/stream_reading.hpp"
#include "broker/api/streams/stream_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_read.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/audit/audit_message.hpp"
#include "broker/services/commands/request_caller.hpp"
#include "broker/services/streams/rule_totals.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t letters_at_once = 100;  // In one step, which counts whole or not at all.
// For counting the dead letters that wait for their rule or sink, and again for copying them.
constexpr std::uint64_t waiting_letters_seconds = 15;

// Where everything ends that is there now.
StreamCursor end_of(const StreamSpans& spans) {
  StreamCursor cursor;
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    if (spans[lane].end != 0) cursor.next[lane] = spans[lane].end;
  }
  return cursor;
}

std::vector<DeadLetter> letters_of(const Page& page, const std::vector<SinkFacts>& sinks,
                                   bool is_admin) {
  std::vector<DeadLetter> letters;
  for (const Bytes& text : page.records) {
    const auto record = parse_json(text);
    const auto bytes = decode_base64(record->at("message").get<Bytes>());
    DeadLetter letter{
        record->value("key", Bytes{}), static_cast<StreamNote>(record->value("note_number", 0)),
        record->value("note_text", Bytes{}), bytes ? storage::Message::decode(*bytes) : nullptr};
    const auto sink = parse_sink_note(parse_note_text(letter.note_text).rule);
    letter.is_sink_removed = sink && std::ranges::none_of(sinks, [&](const SinkFacts& each) {
                               return each.name == sink->sink && each.stream == sink->stream;
                             });
    if (!letter.message) continue;
    // Only an admin can append to the audit stream. For other callers the record stays a dead
    // letter.
    const storage::MessageView& message = letter.message->view();
    if (!is_admin && is_audit_message(message.sender, message.topic)) letter.is_sink_removed = true;
    letters.push_back(std::move(letter));
  }
  return letters;
}

// Returns the names of the rules that are loaded and enabled, and those of the bridges.
std::vector<Bytes> working_rules(ShardCore& core) {
  std::vector<Bytes> names;
  const RuleEngine& engine = core.publisher().rules();
  for (std::size_t place = 0; place < engine.rules().size(); ++place) {
    const Rule& rule = engine.rules()[place];
    if (!rule.name.empty() && rule.input.problem.empty() && !engine.is_disabled(place))
      names.push_back(rule.name);
  }
  for (const Bytes& id : core.settings().bridge_clients) names.push_back(bridge_note(id));
  return names;
}

bool has_taker(const DeadLetter& letter, const std::vector<Bytes>& rules) {
  const BytesView from = parse_note_text(letter.note_text).rule;
  if (parse_sink_note(from)) return !letter.is_sink_removed;
  return std::ranges::find(rules, from) != rules.end();
}

// Nothing: the store did not take all of them, and they stay where they are.
awaitable<std::optional<Redriven>> redrive(Control* control, std::vector<DeadLetter> letters) {
  auto done = std::make_shared<Redriven>();
  std::function<bool(ShardCore&, std::uint64_t)> run = [done, letters = std::move(letters)](
                                                           ShardCore& core, std::uint64_t request) {
    *done = core.publisher().redrive(letters, {Waiter::Kind::request, request, 0});
    return done->taken + done->dead != 0;
  };
  auto committing = control->commit(control->shard_of(redriver), std::move(run));
  const bool committed = co_await std::move(committing);
  co_return committed ? std::optional{*done} : std::nullopt;
}

// Moves the request past the page that it returns.
awaitable<Page> next_letters(Call call, PageRequest* request) {
  const StreamWish wish = wish_of(call.request);
  auto looking = ask_state(call.control, wish, 0, request->from);
  StreamState state = co_await std::move(looking);
  Patience patience{call.request, 0};
  auto reading = await_page(call.control, wish, std::move(state), *request, std::move(patience));
  Page page = co_await std::move(reading);
  request->from = page.next;
  co_return page;
}

// The first dead letters of a request, as far as no enabled rule and no sink would take them.
struct WaitingLetters {
  std::uint64_t count = 0;
  bool are_all = false;  // Set if the request has no others.
};

awaitable<WaitingLetters> count_waiting(Call call, PageRequest request) {
  auto asking = ask<std::vector<Bytes>>(call.control, 0, working_rules);
  const std::vector<Bytes> rules = co_await std::move(asking);
  const std::vector<SinkFacts> sinks = call.control->facts().sinks;
  const Patience patience{call.request, waiting_letters_seconds};
  WaitingLetters waiting;
  while (!waiting.are_all && !patience.over()) {
    auto reading = next_letters(call, &request);
    const Page page = co_await std::move(reading);
    if (page.failure) break;
    for (const DeadLetter& letter : letters_of(page, sinks, caller_of(call.request).is_admin)) {
      if (has_taker(letter, rules)) co_return waiting;
      ++waiting.count;
    }
    waiting.are_all = !page.more;
  }
  co_return waiting;
}

// Where to end: what the body says, else nothing.
Result<std::optional<StreamCursor>> parse_until(BytesView stream, BytesView body) {
  if (body.empty()) return std::optional<StreamCursor>{};
  const auto json = parse_json(body);
  const bool is_good =
      json && json->is_object() && (!json->contains("until") || json->at("until").is_string());
  if (!is_good) return Error{Errc::invalid, R"(the body must be a JSON object: {"until":"TOKEN"})"};
  if (!json->contains("until")) return std::optional<StreamCursor>{};
  const auto cursor = decode_cursor(stream, json->at("until").get<Bytes>());
  if (!cursor) return cursor.error();
  return std::optional{*cursor};
}

struct ReadRuleSwitches {
  struct Switch {
    Bytes name;
    bool enabled = true;
    std::optional<WallMillis> changed_at;  // Empty if the rule has never been switched.
    NARU_WIRE_FIELDS(Switch, name, enabled, changed_at)
  };
  struct Reply {
    std::vector<Switch> rules;
    NARU_WIRE_FIELDS(Reply, rules)
  };
  static HttpRequest to_request() { return make_request("GET", "/v1/rules?local=true"); }
};

// Takes the switch to the other nodes. Returns the newest change by which one of them has kept the
// opposite setting, or 0.
awaitable<WallMillis> spread_switch(Call call, storage::RuleSwitch turned, Json* answer) {
  Bytes target = write_path(call.request.path) + "?changed_at=" + std::to_string(turned.changed_at);
  HttpRequest request = make_request("POST", std::move(target));
  // A member without lanes applies rules too. With replication, lane_leaders includes that member,
  // and excuses a witness that lacks the rule.
  const Audience audience =
      call.control->replication() ? Audience::lane_leaders : Audience::every_member;
  if (audience == Audience::every_member) set_parameter(request, "local", "true");
  auto telling = ask_others(call.control, std::move(request), audience);
  const OtherNodes others = co_await std::move(telling);
  if (!others.silent.empty()) (*answer)["missing"] = others.silent;
  WallMillis newest = 0;
  for (const OtherNodes::Told& each : others.told) {
    const auto kept = decode_wire<ReadRuleSwitches::Switch>(each.body);
    if (!kept || kept->enabled == turned.enabled) continue;
    newest = std::max(newest, kept->changed_at.value_or(0));
  }
  co_return newest;
}

// A peer gets the setting that is in force. A client gets the one that it has asked for, or 409.
Answer apply_switch(Call call, storage::RuleSwitch wanted) {
  // A node whose clock is ahead can hold a change from the future. The second attempt follows it.
  for (int attempts = wanted.changed_at == 0 ? 2 : 1; attempts > 0; --attempts) {
    auto turning = call.control->switch_rule(wanted);
    const std::optional<storage::RuleSwitch> turned = co_await std::move(turning);
    if (!turned) co_return not_committed();
    if (turned->enabled != wanted.enabled && !call.request.passed_on) break;
    Json answer{
        {"name", wanted.rule}, {"enabled", turned->enabled}, {"changed_at", turned->changed_at}};
    if (is_local(call.request)) co_return reply(answer);
    auto spreading = spread_switch(call, *turned, &answer);
    const WallMillis opposed_at = co_await std::move(spreading);
    if (opposed_at == 0) co_return reply(answer);
    wanted.changed_at = opposed_at + 1;
  }
  co_return refuse(409, "a later change has " + Bytes{wanted.enabled ? "disabled" : "enabled"} +
                            " rule '" + wanted.rule + "'; repeat the request without changed_at");
}

// On every node, since each asks the rules about what is published to it.
Answer turn_rule(Call call, bool enabled) {
  const Bytes& rule = call.request.path[2];
  const auto changed_at =
      number_parameter(call.request.query, "changed_at", {0, ~std::uint64_t{0}, 0});
  if (!changed_at) co_return refuse(changed_at.error());
  Question<bool> question = [rule](ShardCore& core) {
    const RuleSet& rules = core.publisher().rules().rules();
    return std::ranges::find(rules, rule, &Rule::name) != rules.end();
  };
  auto asking = ask<bool>(call.control, 0, std::move(question));
  const bool is_there = co_await std::move(asking);
  if (!is_there) co_return refuse(404, "there is no rule '" + rule + "'");
  storage::RuleSwitch wanted{rule, enabled, *changed_at};
  // A client's time in the future would outlast the changes that follow it.
  if (!call.request.passed_on && wanted.changed_at > call.control->wall()) wanted.changed_at = 0;
  Answer applying = apply_switch(std::move(call), std::move(wanted));
  HttpResponse response = co_await std::move(applying);
  co_return response;
}

}  // namespace

// POST /v1/rules/NAME/enable
Answer enable_rule(Call call) { return turn_rule(std::move(call), true); }
// POST /v1/rules/NAME/disable
Answer disable_rule(Call call) { return turn_rule(std::move(call), false); }

awaitable<bool> follow_rules(Control* control) {
  bool has_peer = false, has_answer = false;
  // Each member is asked: just after a start, its facts may not show its link and its lanes yet.
  for (const MemberFacts& member : control->members()) {
    if (member.number == 0 || member.state == "self") continue;
    has_peer = true;
    const auto answer = co_await read_member<ReadRuleSwitches>(control, member.number, 5);
    if (!answer) continue;
    has_answer = true;
    for (const ReadRuleSwitches::Switch& rule : answer->rules) {
      if (!rule.changed_at) continue;
      storage::RuleSwitch told{rule.name, rule.enabled, *rule.changed_at};
      auto turning = control->switch_rule(std::move(told));
      co_await std::move(turning);
    }
  }
  co_return has_answer || !has_peer;
}

// GET /v1/rules
Answer list_rules(Call call) {
  // Peers follow `enabled` and `changed_at`, so both come from the same switch. The switches are
  // read first, so that they are in effect once every shard has answered.
  const std::vector<storage::RuleSwitch> switches = call.control->facts().rule_switches;
  auto asking = ask_rules(call.control);
  const std::vector<RuleTotals> rules = co_await std::move(asking);
  Json body;
  Json& list = body["rules"] = Json::array();
  for (const RuleTotals& each : rules) {
    const auto turned = std::ranges::find(switches, each.name, &storage::RuleSwitch::rule);
    Json& json = list.emplace_back();
    json["name"] = each.name;
    json["from"] = each.from;
    json["to"] = each.stream;
    json["matched"] = each.counts.matched;
    json["taken"] = each.counts.taken;
    json["dead_letters"] = each.counts.dead_letters;
    json["passed_over"] = each.counts.passed_over;
    json["skipped"] = each.counts.skipped;
    json["lookup_misses"] = each.counts.lookup_misses;
    json["odd_fields"] = each.counts.odd_fields;
    json["unknown_fields"] = each.counts.unknown_fields;
    json["enabled"] = turned == switches.end() || turned->enabled;
    json["changed_at"] = turned != switches.end() ? Json(turned->changed_at) : Json(nullptr);
    json = with_definition_problem(std::move(json), *call.control, storage::rule_kind, each.name);
  }
  co_return reply(body);
}

// POST /v1/streams/dead-letter/redrive: one step. Its consumer's position follows what is on disk,
// so whoever is interrupted goes on with the next call and loses nothing.
Answer redrive_letters(Call call) {
  StreamWish wish = wish_of(call.request);
  if (wish.name != dead_letter_stream) {
    co_return refuse(400, "only the stream " + Bytes{dead_letter_stream} + " can be redriven");
  }
  const auto wanted = parse_until(wish.name, call.request.body);
  if (!wanted) co_return refuse(wanted.error());
  auto asking = ask_committed(call.control, wish.name, Bytes{redriver});
  const Bytes token = co_await std::move(asking);
  auto looking = ask_state(call.control, wish, 0);
  const StreamState state = co_await std::move(looking);
  if (state.gaps.must_refuse()) co_return refuse(state.gaps.error());
  const StreamCursor until = *wanted ? **wanted : end_of(state.spans);
  const auto begin =
      token.empty() ? Result<StreamCursor>{StreamCursor{}} : decode_cursor(wish.name, token);
  PageRequest request;
  request.stream = wish.name;
  request.until = until;
  request.with_messages = true;
  request.limit = letters_at_once;
  if (begin) request.from = *begin;
  // The position can pass a dead letter only by appending it again. That is needless unless a later
  // one can be reprocessed.
  auto counting = count_waiting(call, request);
  const WaitingLetters waiting = co_await std::move(counting);
  const bool leaves_all = waiting.are_all && waiting.count != 0;
  Redriven total{.dead = leaves_all ? waiting.count : 0};
  bool has_more = !leaves_all;
  LaneGaps gaps = state.gaps;
  for (const Patience patience{call.request, waiting_letters_seconds}; has_more;) {
    auto reading = next_letters(call, &request);
    const Page page = co_await std::move(reading);
    if (page.failure) co_return refuse(*page.failure);
    auto redriving = redrive(call.control, letters_of(page, call.control->facts().sinks,
                                                      caller_of(call.request).is_admin));
    const std::optional<Redriven> done = co_await std::move(redriving);
    if (!done) co_return not_committed();
    auto committing = commit_position(call.control, wish.name, Bytes{redriver},
                                      encode_cursor(wish.name, page.next));
    const bool committed = co_await std::move(committing);
    if (!committed) co_return not_committed();
    total = {total.taken + done->taken, total.dead + done->dead, total.left_out + done->left_out};
    has_more = page.more;
    if (page.gaps.lanes.any()) gaps = page.gaps;
    if (total.taken + total.dead + total.left_out >= waiting.count || patience.over()) break;
  }
  Json body;
  body["taken"] = total.taken;
  body["dead_letters"] = total.dead;
  body["left_out"] = total.left_out;
  body["until"] = encode_cursor(wish.name, until);
  body["more"] = has_more;
  gaps.add_to(body);
  co_return reply(body);
}

Json merge_rules(const std::vector<Json>& parts, const Query&) {
  return add_up(parts, "rules",
                {"matched", "taken", "dead_letters", "passed_over", "skipped", "lookup_misses",
                 "odd_fields", "unknown_fields"});
}

}  // namespace naru::broker
