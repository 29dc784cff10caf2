// broker/fleet/firmware/firmware_messages.cpp
#include "broker/fleet/firmware/firmware_messages.hpp"

#include "broker/text/ascii_case.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t firmware_word_bytes = 64, firmware_token_bytes = 64;
constexpr std::size_t firmware_message_bytes = 4096;

// Returns an empty string unless the member is a string.
Bytes firmware_member(BytesView object, const char* name) {
  const JsonSpan value = json_value_at(object, {Bytes{name}});
  Bytes scratch;
  return value.kind == JsonSpan::Kind::text ? Bytes{said(value, scratch)} : Bytes{};
}

Bytes take_last_segment(BytesView& path) {
  const std::size_t slash = path.rfind('/');
  const Bytes last{slash == BytesView::npos ? BytesView{} : path.substr(slash + 1)};
  path = path.substr(0, slash);
  return last;
}

}  // namespace

bool is_firmware_word(BytesView word) {
  return !word.empty() && word.size() <= firmware_word_bytes &&
         is_alphanumeric_or(word.substr(0, 1), "") && is_alphanumeric_or(word, "._-+~");
}

Bytes firmware_payload(const FirmwareImage& image) {
  JsonObjectWriter out;
  out.text("name", image.name);
  out.text("version", image.version);
  out.number("size", image.size);
  out.text("sha256", image.sha256);
  return out.finish();
}

std::optional<FirmwareImage> parse_firmware_payload(BytesView json) {
  if (json.size() > firmware_message_bytes) return std::nullopt;
  const auto size = parse_number<std::uint64_t>(json_value_at(json, {Bytes{"size"}}).raw);
  const Bytes name = firmware_member(json, "name"), version = firmware_member(json, "version");
  const Bytes hash = firmware_member(json, "sha256");
  if (!size || !is_firmware_word(name) || !is_firmware_word(version) ||
      hash.size() != 2 * sha256_bytes)
    return std::nullopt;
  return FirmwareImage{name, version, *size, hash};
}

std::optional<FirmwareRequest> parse_firmware_request(BytesView json) {
  using enum FirmwareRequest::Step;
  if (json.size() > firmware_message_bytes) return std::nullopt;
  const Bytes step = firmware_member(json, "step");
  FirmwareRequest request{firmware_member(json, "id"), step == "install" ? install : download,
                          firmware_member(json, "token")};
  const bool is_valid = !request.id.empty() && (step == "install" || step == "download") &&
                        request.token.size() <= firmware_token_bytes;
  return is_valid ? std::optional{std::move(request)} : std::nullopt;
}

std::optional<JobPlaceholder> find_job_placeholder(BytesView document, std::size_t from) {
  constexpr BytesView opening = "${aws:iot:s3-presigned-url";
  for (std::size_t at = document.find(opening, from); at != BytesView::npos;
       at = document.find(opening, at + 1)) {
    // It must end within its string, and before the next one begins.
    const std::size_t end = document.find_first_of("}\"$", at + 1);
    if (end == BytesView::npos) break;
    if (document[end] != '}') continue;
    BytesView url = document.substr(at + opening.size(), end - at - opening.size());
    if (!take_prefix(url, ":") && !take_prefix(url, "-v2:")) continue;
    FirmwareImage image;
    image.version = take_last_segment(url);
    image.name = take_last_segment(url);
    if (is_firmware_word(image.name) && is_firmware_word(image.version))
      return JobPlaceholder{at, end + 1 - at, std::move(image)};
  }
  return std::nullopt;
}

}  // namespace naru::broker
