// broker/calls/lane_calls.cpp
#include "broker/calls/lane_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {
namespace {

// A peer that gets this parameter responds with a media type below and a digit for each lane.
constexpr BytesView coverage_parameter = "report_lanes";
constexpr BytesView exact_type = "application/x-naru; lanes=";
constexpr BytesView inexact_type = "application/x-naru; at-least=";

// The retry policy. Its time runs from the first failure.
class LeaderWait {
 public:
  explicit LeaderWait(const Call& call)
      : control_(*call.control), abandoned_(call.request.abandoned) {}

  // Returns true after a pause, or false if waiting would not help.
  awaitable<bool> again(LaneSet missing) {
    constexpr unsigned pauses_max = 8;
    if (!patience_) patience_.emplace(abandoned_, leader_wait_seconds);
    if (abandoned_() || !can_change_leaders()) co_return false;
    if (!control_.replication().value_or(ReplicationStatus{}).has_outage)
      control_.overdue_lanes.reset();
    if (patience_->over()) control_.overdue_lanes |= missing;
    if ((missing & ~control_.overdue_lanes).none()) co_return false;
    pauses_ = std::min(pauses_ + 1, pauses_max);
    co_await Patience::pause(pauses_);
    co_return true;
  }

 private:
  bool can_change_leaders() const {
    if (const auto status = control_.replication()) return status->has_majority;
    return control_.lanes() != nullptr &&
           std::ranges::all_of(control_.members(), [](const MemberFacts& each) {
             return each.linked || each.state == "self" || each.lanes.empty();
           });
  }

  Control& control_;
  std::function<bool()> abandoned_;
  std::optional<Patience> patience_;
  unsigned pauses_ = 0;
};

// ---- one lane ----------------------------------------------------------------------------------

HttpResponse leader_unreachable(const Control& control, std::uint16_t node) {
  return refuse(503, member_label(control.members(), node) +
                         " owns this resource and is unreachable; check that it is running and "
                         "reachable, then try again");
}

// Status 421 means that nothing was done, so that any request can be repeated.
HttpResponse not_the_leader(unsigned status = 421) {
  return refuse(status,
                "the lane of this resource has no leader, or has changed its leader; try again, or "
                "see naru status");
}

// A replica that cannot read its store hands the lane over, so the next leader can answer.
bool is_failed_read(Control& control, bool is_read, const HttpResponse& response) {
  return is_read && response.status == 500 && control.replication();
}

// A lane that leaves this node during a request looks empty from then on.
Answer serve_as_leader(Call call, Bytes key, Serve serve) {
  Control* const control = call.control;
  const bool is_read = call.request.method == "GET";
  const bool is_long_poll = call.request.query.contains("wait");
  const Question<std::uint32_t> tenure = [lane = cluster::lane_of(key)](ShardCore& core) {
    return core.tenure(lane);
  };
  const std::uint32_t before = co_await ask(control, control->shard_of(key), tenure);
  if (before == 0) co_return not_the_leader();
  HttpResponse response = co_await serve(std::move(call));
  if (is_failed_read(*control, is_read, response)) co_return not_the_leader();
  if (response.status != 404 && (!is_read || (is_long_poll && response.status == 200)))
    co_return response;
  const std::uint32_t after = co_await ask(control, control->shard_of(key), tenure);
  if (after == before) co_return response;
  co_return not_the_leader(is_read ? 421 : 503);
}

// ---- many lanes --------------------------------------------------------------------------------

struct CoveredReply {
  HttpResponse response{503, {}, {}};
  LaneSet lanes;
  bool is_exact = true;  // Cleared if the body can have data of further lanes.
};

struct Tenures {
  std::array<std::uint32_t, cluster::lane_count> by_lane{};
  bool is_in_doubt = false;  // Set if this node has a lane that it cannot vouch for.
};

// A lane that is closed for a move can be read, but a change skips it.
awaitable<Tenures> ask_tenures(Control* control, bool is_read) {
  const auto tenures = std::make_shared<Tenures>();
  Question<bool> question = [tenures, is_read](ShardCore& core) {
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (core.settings().leader_of(lane) != core.settings().place()) continue;
      if (is_read || core.lanes().context().decides(lane))
        tenures->by_lane[lane] = core.tenure(lane);
      if (tenures->by_lane[lane] == 0) tenures->is_in_doubt = true;
    }
    return true;
  };
  co_await ask_all(control, std::move(question));
  co_return *tenures;
}

awaitable<CoveredReply> serve_and_cover(Call call, Serve serve) {
  Control* const control = call.control;
  const bool is_read = call.request.method == "GET";
  const Tenures before = co_await ask_tenures(control, is_read);
  CoveredReply covered;
  covered.response = co_await serve(std::move(call));
  if (is_failed_read(*control, is_read, covered.response)) covered.response.status = 503;
  const Tenures after = co_await ask_tenures(control, is_read);
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane)
    covered.lanes[lane] = before.by_lane[lane] != 0 && before.by_lane[lane] == after.by_lane[lane];
  covered.is_exact = before.by_lane == after.by_lane && !before.is_in_doubt && !after.is_in_doubt;
  co_return covered;
}

std::map<std::uint16_t, LaneSet> group_by_leader(const Control& control, const LaneSet& lanes) {
  std::map<std::uint16_t, LaneSet> groups;
  for (const LaneId lane : lanes_in(lanes)) groups[control.leader_of(lane)].set(lane);
  return groups;
}

// `lanes` are those that this node believes `node` to lead.
awaitable<CoveredReply> ask_leader(const LaneCall* wanted, std::uint16_t node, LaneSet lanes) {
  Call call = wanted->call;
  CoveredReply covered{.lanes = lanes};
  set_parameter(call.request, "local", "true");
  if (wanted->body_for) call.request.body = wanted->body_for(lanes);
  if (node == 0 && wanted->body_for) {
    covered.response = co_await wanted->serve(std::move(call));
  } else if (node == 0) {
    covered = co_await serve_and_cover(std::move(call), wanted->serve);
  } else {
    if (!wanted->body_for) set_parameter(call.request, coverage_parameter, "true");
    const Patience patience{call.request, wanted->peer_seconds};
    call.request.abandoned = [patience] { return patience.over(); };
    std::optional<HttpResponse> response =
        co_await call.control->pass_on(node, std::move(call.request));
    if (patience.over()) covered.response.status = 504;
    if (response) covered.response = std::move(*response);
    BytesView type = covered.response.type;
    covered.is_exact = !take_prefix(type, inexact_type);
    if (!covered.is_exact || take_prefix(type, exact_type)) covered.lanes = LaneSet{Bytes{type}};
  }
  co_return covered;
}

// Asks the leader of each missing lane once. Returns the lanes that are worth asking for again.
awaitable<LaneSet> ask_leaders(const LaneCall* wanted, LaneReplies* replies) {
  LaneGaps& gaps = replies->gaps;
  gaps.nodes.clear();
  LaneSet refused;
  std::map<std::uint16_t, LaneSet> leaders = group_by_leader(*wanted->call.control, gaps.lanes);
  leaders.erase(Control::no_leader);
  if (wanted->is_snapshot) leaders.try_emplace(0);  // It checks the request, even without lanes.
  for (const auto& leader : leaders) {
    const std::uint16_t node = leader.first;
    CoveredReply covered = co_await ask_leader(wanted, node, leader.second);
    const unsigned status = covered.response.status;
    if (status != 200 && status != 503) {
      refused |= leader.second;
      if (node == 0) {
        replies->refusal = std::move(covered.response);
        co_return LaneSet{};
      }
    }
    if (node != 0 && status != 200) gaps.nodes.insert(node);
    const bool can_count_twice = !covered.is_exact || (covered.lanes & ~gaps.lanes).any();
    if (status != 200 || (wanted->is_snapshot && can_count_twice)) continue;
    replies->parts.push_back({node, covered.lanes & gaps.lanes, std::move(covered.response.body)});
    gaps.lanes &= ~covered.lanes;
    wanted->call.control->overdue_lanes &= ~covered.lanes;
  }
  if (gaps.lanes.none()) gaps.nodes.clear();
  co_return gaps.lanes & ~refused;
}

Answer report_coverage(Call call, Serve serve) {
  CoveredReply covered = co_await serve_and_cover(std::move(call), std::move(serve));
  covered.response.type =
      Bytes{covered.is_exact ? exact_type : inexact_type} + covered.lanes.to_string();
  co_return std::move(covered.response);
}

}  // namespace

std::vector<LaneId> lanes_in(const LaneSet& lanes) {
  std::vector<LaneId> ids;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (lanes[lane]) ids.push_back(lane);
  }
  return ids;
}

Answer call_lane(Call call, Bytes key, Serve serve) {
  const LaneSet lane = LaneSet{}.set(cluster::lane_of(key));
  for (LeaderWait wait{call};;) {
    const std::uint16_t node = call.control->home_elsewhere(key);
    std::optional<HttpResponse> response;
    if (node == 0) {
      Answer serving =
          call.control->lanes() == nullptr ? serve(call) : serve_as_leader(call, key, serve);
      response = co_await std::move(serving);
    } else if (node == Control::no_leader || call.request.passed_on) {
      response = not_the_leader();
    } else {
      response = co_await call.control->pass_on(node, call.request);
    }
    const bool is_answered = response && response->status != 421;
    if (is_answered) call.control->overdue_lanes &= ~lane;
    // The node that the client asked does the waiting. A long poll may have used up its time.
    if (response && (is_answered || call.request.passed_on)) co_return std::move(*response);
    if (response || (call.request.method == "GET" && !call.request.query.contains("wait"))) {
      const bool tries_again = co_await wait.again(lane);
      if (tries_again) continue;
    }
    if (response) co_return not_the_leader(503);
    co_return leader_unreachable(*call.control, node);
  }
}

awaitable<LaneReplies> call_lanes(LaneCall wanted) {
  const Control& control = *wanted.call.control;
  const auto leaderless = [&](const LaneSet& lanes) {
    return group_by_leader(control, lanes)[Control::no_leader];
  };
  LaneReplies replies{{}, {wanted.lanes, {}}, {}};
  LeaderWait wait{wanted.call};
  for (bool has_time = true; has_time;) {
    // A snapshot that cannot be complete is worth its cost only as the last resort.
    while (wanted.is_snapshot && has_time) {
      const LaneSet awaited = leaderless(wanted.lanes);
      if (awaited.none()) break;
      has_time = co_await wait.again(awaited);
    }
    if (wanted.is_snapshot) replies = {{}, {wanted.lanes, {}}, {}};
    const LaneSet missing = co_await ask_leaders(&wanted, &replies);
    if (missing.none()) break;
    has_time = co_await wait.again(missing);
  }
  if (leaderless(replies.gaps.lanes).none()) co_return replies;
  for (const MemberFacts& each : control.members()) {
    if (each.number != 0 && each.state != "self" && !each.linked)
      replies.gaps.nodes.insert(each.number);
  }
  co_return replies;
}

Answer answer_from_all_lanes(Call call, Serve serve, Merge merge) {
  auto calling = call_lanes({.call = call, .serve = std::move(serve), .is_snapshot = true});
  LaneReplies replies = co_await std::move(calling);
  if (replies.refusal) co_return std::move(*replies.refusal);
  if (replies.gaps.must_refuse() || replies.parts.empty()) co_return refuse(replies.gaps.error());
  Json body = merge(replies.bodies(), call.request.query);
  replies.gaps.add_to(body);
  co_return reply(body);
}

Answer serve_own_lanes(Call call, Serve serve) {
  if (!call.request.passed_on || !call.request.query.contains(coverage_parameter))
    return serve(std::move(call));
  return report_coverage(std::move(call), std::move(serve));
}

void LaneGaps::add_to(Json& body) const {
  if (lanes.none()) return;
  body["missing"] = nodes;
  body["missing_lanes"] = lanes.count();
}

Error LaneGaps::error() const {
  return {Errc::unavailable,
          std::to_string(lanes.count()) +
              " of the 256 lanes have no leader that responds; try again, or see naru status"};
}

Json LaneReplies::Part::json() const { return parse_json(body).value_or(Json{}); }

std::vector<Json> LaneReplies::bodies() const {
  std::vector<Json> parsed;
  parsed.reserve(parts.size());
  for (const Part& part : parts) parsed.push_back(part.json());
  return parsed;
}

}  // namespace naru::broker
