// broker/sink/series/point_layout.cpp
#include "broker/sink/series/point_layout.hpp"

#include <algorithm>

#include "broker/sink/exact_time.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

constexpr BytesView key_tag = "key";

// Returns false beyond the limits of PointLayout. scan_depth_max bounds the recursion.
bool flatten_fields(BytesView object, const Bytes& prefix, SeriesPoint& point) {
  JsonWalk::Entry member;
  Bytes scratch;
  for (JsonWalk walk{object}; walk.next(member);) {
    Bytes name = prefix;
    name += said({JsonSpan::Kind::text, member.name}, scratch);
    if (name.size() > PointLayout::field_name_bytes_max) return false;
    if (member.value.kind == JsonSpan::Kind::object) {
      if (!flatten_fields(member.value.raw, name + '.', point)) return false;
    } else if (member.value.kind != JsonSpan::Kind::null) {
      point.fields.emplace_back(std::move(name), member.value);
    }
    if (point.fields.size() > PointLayout::fields_max) return false;
  }
  return true;
}

std::optional<std::uint64_t> parse_point_time(const KeyTemplate::Made& made,
                                              const LocalTime& local) {
  constexpr std::int64_t millis_max = 9'000'000'000'000;  // Nanoseconds overflow in 2262.
  if (made.key.empty()) return std::nullopt;
  Texts texts;
  const BytesView text = made.key;
  const auto time = exact_time_of(
      made.is_number ? value_of({JsonSpan::Kind::number, text}, texts) : Value::of(text), local);
  if (!time || time->millis < 1 || time->millis > millis_max) return std::nullopt;
  return static_cast<std::uint64_t>(time->millis * 1'000'000 + time->nanos);
}

// A template also calls an object or an array missing. `fields` are those that it has read.
bool is_time_absent(const KeyTemplate::Made& made, std::span<const JsonSpan> fields) {
  return made.note == StreamNote::key_missing &&
         std::ranges::none_of(fields, [](const JsonSpan& each) {
           return each.kind == JsonSpan::Kind::object || each.kind == JsonSpan::Kind::array;
         });
}

}  // namespace

// clang-format off
ServiceOptions PointLayout::options() {
  using S = ServiceConfig;
  return {
    service_option<&S::tags>({.key = "tag", .repeats = true, .help = "A tag's name and template, such as 'car ${device_no}'. The tag is omitted if a field is missing. Without any, the record's key is the tag key."}),
    service_option<&S::fields>({.key = "fields", .repeats = true, .help = "Values to store, in a rule's select syntax: 'speed, position.lat as lat'. Defaults to all of the payload."}),
    service_option<&S::time>({.key = "time", .help = "Template for the point's time, in Unix seconds or milliseconds or ISO 8601: ${timestamp}. Without it, or if the field is missing, the time of receipt is used."}),
  };
}
// clang-format on

PointLayout::PointLayout(ServiceSetup& setup, BytesView name_key) {
  const ServiceConfig& config = setup.config;
  FieldList fields;
  for (const Bytes& line : config.fields.empty() ? std::vector<Bytes>{"*"} : config.fields) {
    if (const auto fault = selection_.add(line, fields)) setup.fail("fields: " + fault->text);
  }
  if (const auto fault = fields.fault_in_sink()) setup.fail("fields: " + fault->text);
  paths_ = fields.paths();
  name_ = add_slot(setup, name_key, config.prefix.empty() ? setup.stream : config.prefix);
  if (!config.time.empty()) time_ = add_slot(setup, "time", config.time);
  for (const BytesView line : config.tags) {
    const std::size_t end = std::min(line.find_first_of(" \t"), line.size());
    const Bytes name{line.substr(0, end)};
    const bool is_repeated = std::ranges::count(tags_, name, &std::pair<Bytes, Slot>::first) != 0;
    if (end == line.size() || percent_encode(name) != name || name == "time" || is_repeated) {
      setup.fail("tag '" + name +
                 "' needs a plain name of its own and a template: car ${device_no}");
    } else if (auto slot = add_slot(setup, "tag", trim(line.substr(end)))) {
      tags_.emplace_back(name, std::move(*slot));
    }
  }
  std::ranges::sort(tags_, {}, &std::pair<Bytes, Slot>::first);
  if (paths_.size() > scan_paths_max) {
    setup.fail("fields and templates can name " + std::to_string(scan_paths_max) +
               " fields at most");
  }
}

std::optional<PointLayout::Slot> PointLayout::add_slot(ServiceSetup& setup, BytesView key,
                                                       BytesView text) {
  auto parsed = setup.key_template(key, text);
  if (!parsed) return std::nullopt;
  Slot slot{std::move(*parsed), paths_.size()};
  std::ranges::copy(slot.text.fields().paths(), std::back_inserter(paths_));
  return slot;
}

bool PointLayout::has_tag(BytesView name) const {
  if (tags_.empty()) return name == key_tag;
  return std::ranges::count(tags_, name, &std::pair<Bytes, Slot>::first) != 0;
}

Result<void> PointLayout::make(const SinkRecord& record, SeriesPoint& point) const {
  const storage::MessageView& message = record.message->view();
  std::vector<JsonSpan> found(paths_.size());
  Result<Bytes> repaired;
  if (!scan_device_json(message.payload, paths_, found, repaired)) {
    return Error{Errc::invalid, "the payload is not JSON"};
  }
  Texts texts;
  Scope scope{message, found, texts};
  scope.zone = record.zone.get();
  const auto fill = [&](const Slot& slot) {
    Scope own = scope;
    own.fields = scope.fields.subspan(slot.first_path);
    return slot.text.make(own);
  };
  KeyTemplate::Made name = name_ ? fill(*name_) : KeyTemplate::Made{};
  if (name.key.empty()) return Error{Errc::invalid, "the series has no name: " + name.note_text};
  point.name = std::move(name.key);
  if (tags_.empty() && !record.key.empty()) point.tags.emplace_back(key_tag, record.key);
  for (const auto& [tag, slot] : tags_) {
    KeyTemplate::Made made = fill(slot);
    if (made.note == StreamNote::none) {
      point.tags.emplace_back(tag, std::move(made.key));
    } else if (made.note != StreamNote::key_missing) {
      return Error{Errc::invalid, "tag " + tag + ": " + made.note_text};
    }
  }
  if (time_) {
    const KeyTemplate::Made made = fill(*time_);
    const auto read = scope.fields.subspan(time_->first_path, time_->text.fields().paths().size());
    point.time_ns = parse_point_time(made, scope.local_time());
    if (!point.time_ns && !is_time_absent(made, read))
      return Error{Errc::invalid, "time is not a Unix or ISO 8601 time after 1970"};
  }
  point.selected = selection_.make(scope);
  if (scope.fault) return Error{Errc::invalid, "fields: " + *scope.fault};
  constexpr std::size_t usual_fields = 16;
  point.fields.reserve(usual_fields);
  if (flatten_fields(point.selected, {}, point)) return {};
  return Error{Errc::invalid, "the record has over 1000 fields, or a name of over 512 bytes"};
}

}  // namespace naru::broker
