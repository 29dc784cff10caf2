#include "broker/session/publish/rule_engine.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/https_client_id.hpp"
#include "broker/rules/part_list.hpp"
#include "broker/session/context/message_expiry.hpp"
#include "broker/session/hop/joined_report.hpp"
#include "broker/session/hop/state_request.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using storage::MessageRef;
using storage::MessageView;

namespace {

// Ends the note of a dead letter whose topic the device has chosen.
constexpr BytesView ingest_mark = " (Basic Ingest)";

// A step is some 50 ns. An element's steps include those of its lane.
constexpr std::size_t decoded_bytes_of_step = 16;
constexpr std::uint64_t steps_of_element = 100;

storage::Passage passage_of(const storage::MessageView& message) {
  return mqtt::claims_age(message.properties) ? storage::Passage::unknown : message.passage;
}

Evidence evidence_of(storage::Passage passage) {
  if (passage == storage::Passage::unknown) return {};
  return {0, TimeSource::arrival, passage == storage::Passage::resent};
}

// Returns false if the dead letter's topic may not have passed an ACL.
bool may_change_state(const DeadLetter& letter) {
  if (letter.note == StreamNote::too_many_keys) {  // Its text is "RULE: STREAM: KEY".
    return parse_note_text(parse_note_text(letter.note_text).text).rule == state_stream;
  }
  return letter.note != StreamNote::no_topic && !letter.note_text.ends_with(ingest_mark);
}

// Gives the notice of an unmerged report the earliest time that another rule has read from it.
void date_unmerged(hop::StreamAppend& notice, std::span<const hop::StreamAppend> others) {
  const Bytes rule{parse_note_text(notice.note_text).rule};
  WallMillis earliest = 0;
  for (const hop::StreamAppend& other : others) {
    if (other.stream != state_stream || other.key != notice.key) continue;
    // A batch with a lost sample says nothing about that sample's time.
    if (parse_note_text(other.note_text).rule == rule) continue;
    const WallMillis time = head_of_report(other).evidence.measured_at;
    if (time != 0 && (earliest == 0 || time < earliest)) earliest = time;
  }
  if (earliest == 0) return;
  const ReportHead head{ReportHead::Kind::lost, {earliest, TimeSource::device_clock}};
  notice.note_text = head.encode(rule);
}

hop::StreamAppend notice_of_unmerged(BytesView rule, BytesView device, MessageView report,
                                     Repeat repeat) {
  report.payload = "{}";
  hop::StreamAppend notice = append_to_state(device, storage::Message::make(report), repeat);
  notice.note_text = ReportHead{ReportHead::Kind::lost, {}}.encode(rule);
  return notice;
}

void mark_ingested(std::span<hop::StreamAppend> appends) {
  for (hop::StreamAppend& each : appends) {
    if (is_dead(static_cast<StreamNote>(each.note))) each.note_text += ingest_mark;
  }
}

}  // namespace

// What is on its way to a stream. Its note_text has the rule's name in any case, for the lane that
// may find too many keys.
hop::StreamAppend RuleEngine::append_of(const Rule& rule, Rule::Outcome&& outcome,
                                        const MessageRef& kept, Repeat repeat) const {
  const bool dead = is_dead(outcome.note);
  MessageRef message = kept;
  if (outcome.payload) {
    MessageView made = kept->view();
    made.payload = *outcome.payload;
    message = storage::Message::make(made);
  }
  if (!dead && rule.stream == state_stream) outcome.note_text = outcome.head.encode(rule.name);
  const LaneId lane = cluster::lane_of(outcome.key);
  return {lane,
          dead ? Bytes{dead_letter_stream} : rule.stream,
          std::move(outcome.key),
          static_cast<std::uint8_t>(outcome.note),
          std::move(outcome.note_text),
          Carried{std::move(message)},
          repeat,
          ReplyTo{}};
}

void RuleEngine::replace(const RuleSet& rules) {
  counts_.resize(rules.size());
  for (std::size_t place = 0; place < std::min(rules.size(), rules_.size()); ++place) {
    if (rules[place].name != rules_[place].name) counts_[place] = {};
  }
  rules_ = rules;
}

Rule::Outcome RuleEngine::judge(const Rule& rule, const MessageView& message,
                                const LookupTable* table) {
  Rule::Outcome outcome = rule.judge(message, table);
  std::size_t made = outcome.payload ? outcome.payload->size() : 0;
  for (const Rule::Outcome& each : outcome.others) made += each.payload.value_or("").size();
  const std::size_t grown = made - std::min(made, message.payload.size());
  cost_.grown_bytes += grown;
  cost_.steps += std::max(grown, outcome.findings.decoded_bytes) / decoded_bytes_of_step +
                 outcome.findings.elements * steps_of_element;
  return outcome;
}

void RuleEngine::ask(std::size_t place, const MessageRef& kept, const MessageView& received,
                     Repeat repeat, std::vector<hop::StreamAppend>* unmerged) {
  if (rules_[place].name.empty()) return;
  RuleCounts& counts = counts_[place];
  const Rule& rule = rules_[place];
  const LookupTable* const table = table_at(place);
  MessageView view = kept->view();
  view.user = received.user;
  view.expires_in = seconds_left(view, store_now_);
  const auto report_unmerged = [&](const Rule::Outcome& part) {
    if (unmerged == nullptr || rule.stream != state_stream || settings_.fleet.devices_per_lane == 0)
      return;
    const bool has_own_key = rule.each_key && part.is_taken && !is_dead(part.note);
    unmerged->push_back(notice_of_unmerged(
        rule.name, has_own_key ? part.key : rule.device_of(view, table), kept->view(), repeat));
  };
  if (is_disabled(place)) {
    ++counts.passed_over;
    if (rule.stream != state_stream) return;
    const Rule::Outcome missed = judge(rule, view, table);
    if (missed.is_taken || missed.is_skipped) report_unmerged(missed);
    std::ranges::for_each(missed.others, report_unmerged);
    return;
  }
  Rule::Outcome outcome = judge(rule, view, table);
  ++counts.matched;
  if (!outcome.findings.lookup_miss.empty()) ++counts.lookup_misses;
  if (!outcome.findings.odd_field.empty()) ++counts.odd_fields;
  if (outcome.findings.unknown_fields != 0) ++counts.unknown_fields;
  if (outcome.is_skipped && outcome.findings.odd_field.empty()) {
    ++counts.skipped;
    ++counters_.non_object_reports;
  }
  const auto add = [&](Rule::Outcome& part) {
    if (part.is_skipped || is_dead(part.note)) report_unmerged(part);
    if (!part.is_taken) return;
    if (is_dead(part.note)) ++counters_.dead_letters;
    part.head.evidence = part.head.evidence.within(evidence_of(passage_of(received)));
    appends_.push_back(append_of(rule, std::move(part), kept, repeat));
  };
  std::vector<Rule::Outcome> others = std::move(outcome.others);
  const bool has_letter =
      is_dead(outcome.note) || std::ranges::any_of(others, is_dead, &Rule::Outcome::note);
  if (outcome.is_taken) ++(has_letter ? counts.dead_letters : counts.taken);
  add(outcome);
  for (std::size_t i = 0; i < others.size(); ++i) {
    add(others[i]);
    appends_.back().note_text.insert(rule.name.size(), '#' + std::to_string(i + 1));
  }
}

// A report of an unmerged message goes first, so that the values which another rule takes from the
// same message stay fit for guards.
std::span<hop::StreamAppend> RuleEngine::ask_all(std::span<const std::size_t> places,
                                                 const TopicClass* topic, const MessageRef& kept,
                                                 const MessageView& received, Repeat repeat) {
  appends_.clear();
  std::vector<hop::StreamAppend> notices;
  for (const std::size_t place : places) ask(place, kept, received, repeat, &notices);
  if (topic != nullptr && topic->kind != TopicKind::rule_input) {
    appends_.push_back(append_to_state(topic->name, kept, repeat));
    if (passage_of(received) != storage::Passage::live) appends_.back().note = resent_report_note;
  } else if (topic != nullptr) {
    ingest(*topic, received, repeat);
  }
  for (hop::StreamAppend& notice : notices) date_unmerged(notice, appends_);
  if (!notices.empty())
    appends_.insert(appends_.begin(), std::move_iterator{notices.rbegin()},
                    std::move_iterator{notices.rend()});
  join_reports(appends_);
  return appends_;
}

std::span<hop::StreamAppend> RuleEngine::report_discarded(std::span<const std::size_t> places,
                                                          const TopicClass& topic,
                                                          const MessageView& received) {
  appends_.clear();
  if (settings_.fleet.devices_per_lane == 0) return appends_;
  for (const std::size_t place : places) {
    const Rule& rule = rules_[place];
    if (rule.stream != state_stream) continue;
    appends_.push_back(notice_of_unmerged(rule.name, rule.device_of(received, table_at(place)),
                                          received, Repeat::none));
  }
  if (topic.kind == TopicKind::device_request || topic.kind == TopicKind::device_event)
    appends_.push_back(notice_of_unmerged(state_stream, topic.name, received, Repeat::none));
  return appends_;
}

RuleEngine::Preview RuleEngine::preview(std::span<const std::size_t> places,
                                        const MessageView& received) {
  appends_.clear();
  Preview result;
  MessageView view = received;
  view.expires_in = seconds_left(view, store_now_);
  const std::size_t grown_bytes = cost_.grown_bytes;
  const auto add = [&](std::size_t place, const Rule::Outcome& part) {
    const Rule& rule = rules_[place];
    const bool is_for_state = rule.stream == state_stream;
    const bool is_report = is_for_state && part.is_taken && !is_dead(part.note);
    const Place leader = settings_.leader_of(cluster::lane_of(part.key));
    if (part.is_taken && !is_disabled(place) && member_of(leader) == settings_.cluster.member)
      (is_report ? result.has_local_report : result.has_local_record) = true;
    if (!is_for_state || !(part.is_taken || part.is_skipped)) return;
    appends_.push_back(
        notice_of_unmerged(rule.name, is_report ? part.key : rule.device_of(view, table_at(place)),
                           received, Repeat::none));
  };
  for (const std::size_t place : places) {
    if (rules_[place].name.empty()) continue;
    const Rule::Outcome outcome = judge(rules_[place], view, table_at(place));
    add(place, outcome);
    for (const Rule::Outcome& other : outcome.others) add(place, other);
  }
  cost_.grown_bytes = grown_bytes;  // Nothing is kept.
  result.notices = appends_;
  return result;
}

void RuleEngine::ingest(const TopicClass& target, const MessageView& received, Repeat repeat) {
  MessageView view = received;
  view.topic = target.rule_topic;
  const MessageRef message = storage::Message::make(view);
  const auto rule = std::ranges::find(rules_, target.name, &Rule::name);
  // The device chooses the topic, which no ACL has seen, and with it whose state would change.
  const bool is_known = rule != rules_.end(), is_allowed = is_known && rule->stream != state_stream;
  const auto place = static_cast<std::size_t>(rule - rules_.begin());
  if (is_allowed) {
    const std::size_t earlier = appends_.size();
    ask(place, message, received, repeat);
    return mark_ingested(std::span{appends_}.subspan(earlier));
  }
  if (is_known && !received.sender.empty() && settings_.fleet.devices_per_lane != 0)
    appends_.push_back(
        notice_of_unmerged(rule->name, mqtt::device_of_sender(received.sender), view, repeat));
  // A redrive gives the dead letter to the rule, if that writes to a stream.
  const char* const reason =
      is_known ? ": Basic Ingest cannot change device state" : ": there is no rule of this name";
  Rule::Outcome dead{true, Bytes{received.sender}, StreamNote::no_topic,
                     Bytes{target.name} + reason, std::nullopt};
  ++counters_.dead_letters;
  appends_.push_back(append_of({}, std::move(dead), message, repeat));
}

// The record gets a new sequence, or the target's readers would drop it as a repeat.
hop::StreamAppend RuleEngine::back_to_stream(const DeadLetter& letter, const SinkNote& was) const {
  Rule::Outcome outcome;
  outcome.key = letter.key;
  outcome.note_text = "sink " + Bytes{was.sink};
  if (!was.split.empty()) {
    outcome.note_text.append(": ").append(was.split);
    append_part_list(outcome.note_text, parse_part_list(letter.note, letter.note_text));
  }
  outcome.note = StreamNote::redriven;
  Rule rule;
  rule.stream = was.stream;
  return append_of(rule, std::move(outcome), letter.message, Repeat::none);
}

std::span<hop::StreamAppend> RuleEngine::ask_again(const DeadLetter& letter) {
  appends_.clear();
  redrive(letter);
  return appends_;
}

// A dead letter has lost its passage, so only a time of its own makes a report fit.
void RuleEngine::redrive(const DeadLetter& letter) {
  const BytesView from = parse_note_text(letter.note_text).rule;
  const auto sink = parse_sink_note(from);
  if (sink && !letter.is_sink_removed && settings_.stream_keys.contains(sink->stream))
    return appends_.push_back(back_to_stream(letter, *sink));
  for (const Bytes& id : settings_.bridge_clients) {
    if (!letter.note_text.starts_with(bridge_note(id) + ": ")) continue;
    return appends_.push_back({cluster::lane_of(id),
                               Bytes{bridge_stream},
                               id,
                               0,
                               bridge_note(id),
                               letter.message,
                               Repeat::none,
                               {}});
  }
  const auto rule = std::ranges::find(rules_, from, &Rule::name);
  const auto place = static_cast<std::size_t>(rule - rules_.begin());
  // Without a rule that takes it, it stays what it is.
  if (rule == rules_.end() || from.empty() || is_disabled(place) ||
      (rule->stream == state_stream && !may_change_state(letter))) {
    Rule::Outcome same;
    same.key = sink ? letter.key : Bytes{letter.message->view().sender};
    same.note = letter.note;
    same.note_text = letter.note_text;
    return appends_.push_back(append_of({}, std::move(same), letter.message, Repeat::none));
  }
  // What had too many keys was made already; its text is "RULE: STREAM: KEY".
  if (letter.note == StreamNote::too_many_keys) {
    const BytesView missed = parse_note_text(letter.note_text).text;
    Bytes key{parse_note_text(missed).text};
    Rule::Outcome outcome = rule->put_under(std::move(key), letter.message->view());
    outcome.head.evidence = outcome.head.evidence.within({});
    return appends_.push_back(append_of(*rule, std::move(outcome), letter.message, Repeat::none));
  }
  const std::uint64_t dead_before = counts_[place].dead_letters;
  ask(place, letter.message, MessageView{}, Repeat::none);
  counts_[place].dead_again += counts_[place].dead_letters - dead_before;
  if (!may_change_state(letter)) mark_ingested(appends_);
}

}  // namespace naru::broker
