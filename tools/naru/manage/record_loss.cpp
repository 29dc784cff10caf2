// tools/naru/manage/record_loss.cpp
#include "tools/naru/manage/record_loss.hpp"

#include <algorithm>
#include <limits>

#include "broker/config/rule_config.hpp"

namespace naru::tools {
namespace {

// Returns the entry of /v1/streams or /v1/sinks, which is empty if the list could not be read, and
// lacks `count` if a node did not answer. Returns nothing if there is no such entry.
std::optional<Json> find_listed(ControlClient& broker, const std::string& collection,
                                const std::string& name, const char* count) {
  const auto answer = broker.get("/v1/" + collection);
  if (!answer) return std::optional<Json>{std::in_place, Json::object()};
  for (Json each : find_member(*answer, collection)) {
    if (find_member(each, "name") != Json(name)) continue;
    if (answer->contains("missing")) each.erase(count);
    return std::optional<Json>{std::in_place, std::move(each)};
  }
  return std::nullopt;
}

// Returns the option's value in a definition, or its default. Returns nothing if it is invalid.
// The default of a boolean keeps the most records, so it counts as 0, which is no limit.
std::optional<std::int64_t> defined_limit(const OptionSpec& spec, const Json& definition) {
  const Json given = find_member(definition, spec.key);
  const auto value = parse_option(spec, given.is_null() ? spec.default_text : cell(given));
  if (!value) return std::nullopt;
  const bool* const is_on = std::get_if<bool>(&*value);
  if (is_on == nullptr) return std::get<std::int64_t>(*value);
  return *is_on == (spec.default_text == "true") ? 0 : 1;
}

// The list has the retention that is in force, also for a stream that the API did not define.
std::optional<std::int64_t> current_limit(const OptionSpec& spec, const Json& listed,
                                          const Json& definition) {
  if (definition.is_object()) return defined_limit(spec, definition);
  if (spec.key == "retention") return listed.value("retention_s", std::int64_t{0}) * 1000;
  return defined_limit(spec, listed);
}

// Returns the limits that `body` lowers. Returns nothing if there are none, or if `body` is
// invalid.
std::optional<std::string> describe_limits(const Json& listed, const Json& definition,
                                           const Json& body) {
  const auto extent = [](std::int64_t limit) {
    return limit == 0 ? std::numeric_limits<std::int64_t>::max() : limit;
  };
  std::string text;
  for (const auto& row : broker::stream_options()) {
    const OptionSpec& spec = row.spec;
    const auto before = current_limit(spec, listed, definition), after = defined_limit(spec, body);
    if (!before || !after) return std::nullopt;
    const bool is_named = body.contains(spec.key);
    if (!is_named && spec.key == "retention") continue;  // The broker does not shorten it.
    if (extent(*after) >= extent(*before)) continue;
    const auto shown = [&](std::int64_t limit) {
      if (spec.type == OptionType::boolean)
        return format_option(spec, (limit == 0) == (spec.default_text == "true"));
      return limit == 0 ? std::string{"no limit"} : format_option(spec, limit);
    };
    text.append(text.empty() ? "" : ", and ").append(spec.key);
    text.append(" from ").append(shown(*before)).append(" to ").append(shown(*after));
    if (!is_named) text += " (the default)";
  }
  return text.empty() ? std::nullopt : std::optional{text};
}

}  // namespace

std::string count_text(const Json& count, const std::string& noun) {
  if (!count.is_number()) return "an unknown number of " + noun + "s";
  return cell(count) + " " + noun + (count == Json(1) ? "" : "s");
}

std::optional<RecordLoss> loss_of_stream_change(ControlClient& broker, const std::string& name,
                                                const Json& body) {
  const std::optional<Json> listed = find_listed(broker, "streams", name, "records");
  if (!listed) return std::nullopt;
  const std::string stream = "stream '" + name + "' ";
  const std::string records = count_text(find_member(*listed, "records"), "record");
  if (body.is_null()) {
    return RecordLoss{stream + "would be deleted with " + records,
                      stream + "was deleted with " + records};
  }
  const auto definition = broker.get("/v1/streams/" + percent_encode(name));
  const std::optional<std::string> limits =
      !definition && listed->empty()
          ? std::optional<std::string>{"its limits, which could not be read"}
          : describe_limits(*listed, definition ? *definition : Json{}, body);
  if (!limits) return std::nullopt;
  const std::string rest = *limits + "; it has " + records + ", and loses those beyond its limits";
  return RecordLoss{stream + "would change " + rest, stream + "has changed " + rest};
}

std::optional<RecordLoss> loss_of_sink_change(ControlClient& broker, const std::string& name,
                                              const Json& body) {
  const std::optional<Json> listed = find_listed(broker, "sinks", name, "lag");
  if (!listed || (!body.is_null() && find_member(body, "from") == find_member(*listed, "from")))
    return std::nullopt;
  const std::string sink = "sink '" + name + "' ";
  const std::string rest = count_text(find_member(*listed, "lag"), "record") +
                           " undelivered in stream '" + member_cell(*listed, "from") + "'";
  return RecordLoss{sink + "would leave " + rest, sink + "has left " + rest};
}

}  // namespace naru::tools
