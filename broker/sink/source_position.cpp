#include "broker/sink/source_position.hpp"

#include <charconv>

#include "broker/text/take_until.hpp"

namespace naru::broker {

Bytes offset_metadata_of(const SourcePosition& position) {
  Bytes text = "naru1";
  for (const std::int64_t each : {position.offset, position.last.offset, position.last.timestamp,
                                  std::int64_t{position.last.checksum}, position.newest}) {
    text += ' ';
    text += std::to_string(each);
  }
  return text;
}

SourcePosition parse_source_position(std::int64_t offset, BytesView metadata) {
  BytesView rest = metadata;
  const auto read = [&rest](auto& number) {
    const BytesView word = take_until(rest, ' ');
    return std::from_chars(word.data(), word.data() + word.size(), number).ec == std::errc{};
  };
  SourcePosition position;
  const bool is_valid = take_until(rest, ' ') == "naru1" && read(position.offset) &&
                        read(position.last.offset) && read(position.last.timestamp) &&
                        read(position.last.checksum) && read(position.newest) &&
                        position.offset == offset && position.last.offset < offset;
  return is_valid ? position : SourcePosition{offset};
}

}  // namespace naru::broker
