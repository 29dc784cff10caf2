// tools/naru/cli/message_text.cpp
#include "tools/naru/cli/message_text.hpp"

#include <algorithm>

#include "broker/mqtt/properties.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/base64.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

std::string_view property_name(std::uint8_t id) {
  for (const mqtt::PropertyRow& row : mqtt::property_rows()) {
    if (row.id == id) return row.name;
  }
  return "unknown";
}

Json property_value(const mqtt::Property& property) {
  if (property.id == mqtt::property::user_property) return Bytes{property.value};
  if (property.bytes.empty()) return property.number;
  if (!mqtt::valid_utf8(property.bytes)) return encode_base64(property.bytes);
  return Bytes{property.bytes};
}

void add_properties(Json& line, const mqtt::Publish& message) {
  for (const mqtt::Property& property : mqtt::PropertyRange{message.properties}) {
    if (property.id == mqtt::property::user_property) {
      line["properties"][Bytes{property.bytes}] = property_value(property);
    } else if (property.id != mqtt::property::topic_alias) {
      line[Bytes{property_name(property.id)}] = property_value(property);
    }
  }
}

std::string message_json(const mqtt::Publish& message, mqtt::Version version, WallMillis now) {
  Json line{{"at", now},
            {"topic", Bytes{message.topic}},
            {"qos", static_cast<int>(message.qos)},
            {"retain", message.retain},
            {"dup", message.dup}};
  if (version == mqtt::Version::v5) add_properties(line, message);
  if (mqtt::valid_utf8(message.payload)) {
    line["payload"] = Bytes{message.payload};
  } else {
    line["payload_base64"] = encode_base64(message.payload);
  }
  return json_text(line);
}

// Returns nothing unless the two characters are a placeholder.
std::optional<std::string> expand_placeholder(std::string_view pair, const mqtt::Publish& message,
                                              WallMillis now) {
  if (pair == "%t") return Bytes{message.topic};
  if (pair == "%p") return Bytes{message.payload};
  if (pair == "%x") return broker::encode_hex(message.payload);
  if (pair == "%l") return std::to_string(message.payload.size());
  if (pair == "%q") return std::to_string(static_cast<int>(message.qos));
  if (pair == "%r") return message.retain ? "1" : "0";
  if (pair == "%I") return format_time(now);
  if (pair == "%U")
    return std::to_string(now / 1000) + "." + std::to_string(1000 + now % 1000).substr(1) +
           "000000";
  if (pair == "%%" || pair == "@@" || pair == "\\\\") return Bytes{pair.substr(1)};
  if (pair == "\\n") return "\n";
  if (pair == "\\t") return "\t";
  return std::nullopt;
}

Result<std::string> format_message(std::string_view format, const mqtt::Publish& message,
                                   WallMillis now) {
  std::string text;
  for (auto at = format.find_first_of("%@\\"); at != std::string_view::npos;
       at = format.find_first_of("%@\\")) {
    const std::string_view pair = format.substr(at, 2);
    const std::optional<std::string> value = expand_placeholder(pair, message, now);
    if (!value) return Error{Errc::invalid, printable(pair) + " is not supported; see --help"};
    text.append(format.substr(0, at)).append(*value);
    format.remove_prefix(at + 2);
  }
  return text.append(format);
}

}  // namespace

std::string fault_of_format(const std::string& format) {
  const Result<std::string> text = format_message(format, {}, 0);
  return text ? std::string{} : text.error().text;
}

std::string message_text(const mqtt::Publish& message, const MessageForm& form, WallMillis now) {
  if (form.json) return message_json(message, form.version, now) + "\n";
  const char* const usual = form.with_topic ? "%t %p" : "%p";
  const Result<std::string> text =
      format_message(form.format.empty() ? usual : std::string_view{form.format}, message, now);
  return *text + (form.ends_line ? "\n" : "");
}

}  // namespace naru::tools
