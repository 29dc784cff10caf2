#include "broker/rules/rule.hpp"

#include <algorithm>
#include <array>
#include <boost/container/small_vector.hpp>

#include "broker/mqtt/age_claim.hpp"
#include "broker/rules/element_keys.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/text/json/device_json.hpp"

namespace naru::broker {

namespace {

using storage::MessageView;

// What each part of an envelope repeats besides its payload.
std::size_t beside(const MessageView& message) {
  return message.sender.size() + message.topic.size() + message.properties.size();
}

Rule::Outcome not_taken(Rule::Omission why) {
  return {false, {}, StreamNote::none, {}, std::nullopt, why == Rule::Omission::not_object, why};
}

Evidence evidence_without_time(const MessageView& message) {
  if (message.properties.empty()) return Evidence::of_arrival();
  return Evidence::of_gateway_time(
      mqtt::gateway_time(message.properties, message.stamp.received_at));
}

bool starts_like_object(BytesView payload) {
  const std::size_t first = payload.find_first_not_of(" \t\r\n\xef\xbb\xbf");  // And a BOM.
  return first != BytesView::npos && payload[first] == '{';
}

}  // namespace

Rule::Outcome Rule::date_report(BytesView json, Scope& scope, Outcome outcome) const {
  const MessageView& message = scope.message;
  const std::optional<double> millis = report.time_of(scope, json);
  if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  outcome.head.evidence = millis ? Evidence::of_stated_time(*millis, message.stamp.received_at)
                                 : evidence_without_time(message);
  return outcome;
}

Rule::Outcome Rule::dead(const MessageView& message, StreamNote why, BytesView text) const {
  return {true, Bytes{message.sender}, why, (name + ": ").append(text), std::nullopt};
}

// So what no rule could read is no dead letter where its topic says enough.
bool Rule::is_out_at_first(const MessageView& message) const {
  return std::ranges::any_of(where_at_first, [&](const Expression& each) {
    Texts texts;
    Scope scope{message, {}, texts};
    scope.zone = &input.zone;
    const Value value = each.evaluate(scope);
    return !scope.fault && value.kind == Value::Kind::boolean && !value.truth;
  });
}

Result<void> Rule::read(DecodedPayload& decoded, std::span<JsonSpan> found) const {
  const bool scans = !found.empty() || !split.empty() || (report.adds_members() && select.empty());
  const bool converts =
      scans || payload == PayloadKind::protobuf || (stream == state_stream && select.empty());
  if (converts && (payload != PayloadKind::json || input.is_bare)) {
    if (auto converted = decoded.convert(payload, input); !converted) return converted;
  }
  if (!scans) return {};
  if (scan_json(decoded.json(), paths(), found)) return {};
  std::ranges::fill(found, JsonSpan{});
  Result<Bytes> repaired = repair_device_json(decoded.json());
  if (decoded.json().starts_with("\x1f\x8b"))
    return Error{Errc::invalid, "the payload is compressed; add 'compression gzip'"};
  if (!repaired) return repaired.error();
  decoded.replace_json(std::move(*repaired));
  scan_json(decoded.json(), paths(), found);
  return {};
}

Rule::Outcome Rule::judge(const MessageView& message, const LookupTable* table) const {
  DecodedPayload decoded{message};
  // With a single return, the outcome is built in place.
  Outcome outcome = !input.problem.empty()     ? dead(message, StreamNote::refused, input.problem)
                    : is_out_at_first(message) ? not_taken(Omission::filtered)
                                               : judge_payload(decoded, table);
  outcome.findings.decoded_bytes = decoded.decoded_bytes();
  return outcome;
}

Rule::Outcome Rule::judge_payload(DecodedPayload& decoded, const LookupTable* table) const {
  const MessageView& message = decoded.message();  // As it has arrived.
  if (input.compression != PayloadCompression::none) {
    const Result<void> plain = decoded.decompress(input.compression);
    if (!plain) return dead(message, StreamNote::not_json, plain.error().text);
  }
  if (stream == state_stream && payload == PayloadKind::json && select.empty() && split.empty() &&
      !starts_like_object(decoded.json()))
    return not_taken(decoded.json().empty() ? Omission::empty_payload : Omission::not_object);

  boost::container::small_vector<JsonSpan, scan_paths_max> fields_found(paths().size());
  const std::span<JsonSpan> found{fields_found.data(), fields_found.size()};
  if (const Result<void> done = read(decoded, found); !done)
    return dead(message, StreamNote::not_json, done.error().text);
  const BytesView scanned = found.empty() ? BytesView{} : decoded.json();
  if (!found.empty() && stream == state_stream) null_below_scalars(scanned, paths(), found);
  Texts texts;
  Scope scope{decoded.message(), found, texts, table};
  scope.zone = &input.zone;
  if (table != nullptr) join.find_row(scope, scanned);
  const bool is_wanted = !where || where->holds(scope, "where");
  if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  Outcome outcome = is_wanted ? make(decoded, scope) : not_taken(Omission::filtered);
  note_findings(scope, join, scanned, outcome.findings);
  outcome.findings.unknown_fields = decoded.unknown_fields();
  return outcome;
}

Bytes Rule::device_of(const MessageView& message, const LookupTable* table) const {
  DecodedPayload decoded{message};
  std::vector<JsonSpan> found(paths().size());
  const bool is_scanned =
      !found.empty() && decoded.decompress(input.compression) && read(decoded, found);
  Texts texts;
  Scope scope{decoded.message(), found, texts, table};
  scope.zone = &input.zone;
  if (table != nullptr) join.find_row(scope, is_scanned ? decoded.json() : BytesView{});
  KeyTemplate::Made made = key.make(scope);
  return made.note == StreamNote::none ? std::move(made.key) : Bytes{message.sender};
}

Rule::Outcome Rule::make(const DecodedPayload& decoded, Scope& scope) const {
  const MessageView& message = scope.message;
  KeyTemplate::Made made = each_key ? KeyTemplate::Made{} : key.make(scope);
  if (made.note != StreamNote::none) return dead(message, made.note, made.note_text);
  Outcome outcome{true, std::move(made.key), StreamNote::none, name, std::nullopt};
  const bool is_state = stream == state_stream;
  if (select.empty()) {
    outcome.payload = decoded.changed(payload == PayloadKind::json || converts_to_json());
  } else {
    outcome.payload =
        select.make(scope, is_state ? Selection::Mode::report : Selection::Mode::record);
    if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  }
  if (each_key)
    return make_parts_by_key(scope, outcome.payload ? BytesView{*outcome.payload} : message.payload,
                             *each_key);
  if (!split.empty()) return make_parts(scope, std::move(outcome));
  // The lane would reject only the converted payload, which a redrive cannot decode.
  if (is_state && outcome.payload && !starts_like_object(*outcome.payload))
    return dead(message, StreamNote::wrong_type, "the payload is not a JSON object");
  if (report.adds_members()) {
    if (!outcome.payload) outcome.payload = message.payload;
    if (starts_like_object(*outcome.payload)) report.add_members(scope, *outcome.payload);
  }
  if (!is_state) return outcome;
  return date_report(decoded.json(), scope, std::move(outcome));
}

std::optional<Rule::Outcome> Rule::reject_envelope(const MessageView& message,
                                                   Envelope envelope) const {
  if (envelope == Envelope::no_array)
    return dead(message, StreamNote::not_split, "there is no array '" + split + "'");
  if (envelope != Envelope::too_large) return std::nullopt;
  return dead(message, StreamNote::not_split,
              "'" + split + "' makes too much of it: " + std::to_string(parts_max) +
                  " records and " + std::to_string(expanded_bytes_max >> 20) +
                  " MB of them are the most");
}

Rule::Outcome Rule::make_parts(Scope& scope, Outcome outcome) const {
  const MessageView& message = scope.message;
  BytesView whole = outcome.payload ? BytesView{*outcome.payload} : message.payload;
  Envelope envelope = judge_envelope(whole, split, beside(message));
  if (auto rejected = reject_envelope(message, envelope)) return std::move(*rejected);
  if (envelope == Envelope::empty && stream == state_stream) {  // Its other members still count.
    add_to_object(outcome.payload.emplace(Bytes{whole}), {split, "[{}]"});
    whole = *outcome.payload;
  }
  if (elements) {
    Result<ElementRule::Made> made = elements->apply(whole, scope, outcome.findings);
    if (!made) {
      const bool is_large = made.error().code == Errc::no_space;
      Outcome letter = dead(message, is_large ? StreamNote::not_split : StreamNote::wrong_type,
                            made.error().text);
      letter.findings.elements = outcome.findings.elements;
      return letter;
    }
    outcome.is_taken = !made->payload.empty();
    if (!outcome.is_taken) outcome.omission = Omission::no_element;
    outcome.is_skipped = made->is_incomplete;
    outcome.payload = std::move(made->payload);
    if (elements->is_state)
      outcome.head = {ReportHead::Kind::batch, {made->oldest, TimeSource::arrival}};
    if (elements->is_state || !outcome.is_taken) return outcome;
    envelope = judge_envelope(*outcome.payload, split, beside(message));
    if (auto rejected = reject_envelope(message, envelope)) return std::move(*rejected);
  }
  if (envelope == Envelope::good) note_envelope(outcome);
  return outcome;
}

// Each key gets an envelope with only its elements. Those without a key become one dead letter.
Rule::Outcome Rule::make_parts_by_key(Scope& scope, BytesView envelope,
                                      const KeyTemplate& element_key) const {
  const MessageView& message = scope.message;
  if (auto rejected = reject_envelope(message, judge_envelope(envelope, split, beside(message))))
    return std::move(*rejected);
  std::vector<Outcome> taken;
  RuleFindings findings;
  for (KeyedEnvelope& each : divide_by_key(envelope, split, element_key, scope)) {
    Outcome part = make_parts(scope, {true, each.key.key, StreamNote::none, name, each.envelope});
    findings.add(part.findings);
    if (!part.is_taken) continue;
    if (each.key.note != StreamNote::none) part = dead(message, each.key.note, each.key.note_text);
    if (is_dead(part.note)) part.payload = std::move(each.envelope);
    taken.push_back(std::move(part));
  }
  Outcome first = taken.empty() ? not_taken(Omission::no_element) : std::move(taken.front());
  if (!taken.empty()) taken.erase(taken.begin());
  first.others = std::move(taken);
  first.findings = std::move(findings);
  return first;
}

const Bytes* Rule::missing_column(const std::vector<Bytes>& columns) const {
  const std::vector<Bytes>& wanted = fields.columns();
  const auto found = std::ranges::find_if(
      wanted, [&](const Bytes& column) { return find_column(columns, column) == columns.size(); });
  return found == wanted.end() ? nullptr : &*found;
}

Rule::Outcome Rule::put_under(Bytes own_key, const MessageView& message) const {
  Outcome outcome{true, std::move(own_key), StreamNote::none, name, std::nullopt};
  if (stream == state_stream && !decode_batch(message.payload).empty()) {
    outcome.head.kind = ReportHead::Kind::batch;
    return outcome;
  }
  if (stream != state_stream && !split.empty() &&
      judge_envelope(message.payload, split, beside(message)) == Envelope::good) {
    note_envelope(outcome);
  }
  if (stream != state_stream) return outcome;
  std::vector<JsonSpan> found(fields.paths().size());
  if (report.has_time() || (elements && elements->report.has_time())) {
    // The payload is the rule's output. If that no longer shows when it was measured, the report
    // counts as older than any other; its arrival would make a backlog fresh.
    outcome.head.evidence.measured_at = 1;
    if (elements || !select.empty() || !scan_json(message.payload, fields.paths(), found))
      return outcome;
  }
  Texts texts;
  Scope scope{message, found, texts};
  scope.zone = &input.zone;
  return date_report(message.payload, scope, std::move(outcome));
}

void Rule::note_envelope(Outcome& outcome) const {
  outcome.note = pace == 0 ? StreamNote::envelope : StreamNote::paced;
  outcome.note_text = text_of(name, SplitNote{split, pace});
}

}  // namespace naru::broker
