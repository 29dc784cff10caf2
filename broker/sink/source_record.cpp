#include "broker/sink/source_record.hpp"

#include <utility>

#include "broker/mqtt/topics.hpp"

namespace naru::broker {

namespace {

// To an expression the key is what the sender is of a message.
constexpr std::string_view key = "${key}", sender = "${client_id}";

Bytes with_sender(std::string_view text) {
  Bytes out{text};
  for (std::size_t at = out.find(key); at != out.npos; at = out.find(key, at + sender.size())) {
    out.replace(at, key.size(), sender);
  }
  return out;
}

// A place in what with_sender() has made of the text, in the text itself.
std::size_t place_in(std::string_view text, std::size_t place) {
  for (std::size_t at = text.find(key); at < place; at = text.find(key, at + key.size())) {
    place -= sender.size() - key.size();
  }
  return place;
}

}  // namespace

std::optional<SourceTopic> SourceTopic::parse(std::string_view text, TextFault& fault) {
  auto made = KeyTemplate::parse(with_sender(text), fault);
  fault.at = place_in(text, fault.at);
  if (!made) return std::nullopt;
  if (text.find("${") == text.npos && !mqtt::valid_topic(text)) {
    fault = {0, "not a valid topic to publish to"};
    return std::nullopt;
  }
  return SourceTopic{std::move(*made), text.find(key) != text.npos};
}

SourceTopic::Made SourceTopic::make(const SourceRecord& record) const {
  if (needs_key_ && record.key.empty()) return {{}, "no topic: it has no key"};
  storage::MessageView view;
  view.sender = record.key;
  view.topic = record.topic;
  view.payload = record.payload;
  KeyTemplate::Made made = text_.make(view);
  if (made.note != StreamNote::none) {
    return {{}, "no topic: " + Bytes{name(made.note)} + ", " + made.note_text};
  }
  if (!mqtt::valid_topic(made.key)) return {{}, "the topic is not a valid MQTT topic name"};
  if (made.key.starts_with('$')) return {{}, "topics that begin with $ are the broker's own"};
  return {std::move(made.key), {}};
}

}  // namespace naru::broker
