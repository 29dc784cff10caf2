// broker/net/aws/aws_documents.cpp
#include "broker/net/aws/aws_documents.hpp"

#include <algorithm>

#include <pugixml.hpp>

#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/take_until.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

// Returns the text of the first element with this name, at any depth.
Bytes xml_element_text(const pugi::xml_document& document, BytesView name) {
  return document.find_node([&](pugi::xml_node node) { return node.name() == name; }).child_value();
}

Result<AwsCredentials> with_expiry(AwsCredentials credentials, BytesView expiration) {
  if (!expiration.empty()) {
    const auto millis = parse_time_text(expiration);
    if (!millis || *millis <= 0) return Error{Errc::invalid, "Expiration is not a valid time"};
    credentials.expires_at = static_cast<WallMillis>(*millis);
  }
  return checked_credentials(std::move(credentials));
}

}  // namespace

Bytes json_string_member(BytesView object, const Bytes& name) {
  const JsonSpan found = json_value_at(object, {name});
  Bytes scratch;
  return found.kind == JsonSpan::Kind::text ? Bytes{said(found, scratch)} : Bytes{};
}

Result<AwsCredentials> checked_credentials(AwsCredentials credentials) {
  if (credentials.key_id.empty() || credentials.secret.empty()) {
    return Error{Errc::invalid, "the access key or its secret is missing"};
  }
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  if (!std::ranges::all_of(credentials.key_id + credentials.token, is_visible)) {
    return Error{Errc::invalid, "the access key or session token has a space or special character"};
  }
  return credentials;
}

Result<AwsCredentials> parse_json_credentials(BytesView text) {
  const auto member = [text](const Bytes& name) { return json_string_member(text, name); };
  return with_expiry({member("AccessKeyId"), member("SecretAccessKey"), member("Token")},
                     member("Expiration"));
}

Result<AwsCredentials> parse_sts_credentials(BytesView text) {
  pugi::xml_document document;
  document.load_buffer(text.data(), text.size());
  const auto element = [&](BytesView name) { return xml_element_text(document, name); };
  return with_expiry({element("AccessKeyId"), element("SecretAccessKey"), element("SessionToken")},
                     element("Expiration"));
}

void read_profile_section(BytesView text, BytesView section, AwsProfile& profile) {
  bool is_inside = false;
  while (!text.empty()) {
    const BytesView line = trim(take_until(text, '\n'));
    if (line.starts_with('[')) {
      Bytes name{trim(line.substr(1, line.find(']') - 1))};
      std::erase(name, '"');
      is_inside = name == section;
    } else if (const std::size_t sign = line.find_first_of("=:");
               is_inside && sign != BytesView::npos) {
      // A comment becomes a key that starts with '#' or ';', which nobody looks up.
      profile[ascii_lower(trim(line.substr(0, sign)))] = trim(line.substr(sign + 1));
    }
  }
}

AwsError parse_aws_error(BytesView body) {
  if (body.starts_with('<')) {
    pugi::xml_document document;
    document.load_buffer(body.data(), body.size());
    return {xml_element_text(document, "Code"), xml_element_text(document, "Message")};
  }
  const Bytes type = json_string_member(body, "__type");  // Perhaps after a namespace and '#'.
  return {type.substr(type.find('#') + 1),
          json_string_member(body, "message") + json_string_member(body, "Message")};
}

Bytes parse_upload_id(BytesView body) {
  pugi::xml_document document;
  document.load_buffer(body.data(), body.size());
  return document.document_element().child_value("UploadId");
}

std::optional<ObjectListing> parse_object_listing(BytesView body) {
  pugi::xml_document document;
  if (!document.load_buffer(body.data(), body.size())) return std::nullopt;
  const pugi::xml_node result = document.child("ListBucketResult");
  if (result.empty()) return std::nullopt;
  ObjectListing listing{{}, result.child_value("NextContinuationToken")};
  for (const pugi::xml_node each : result.children("Contents"))
    listing.keys.emplace_back(each.child_value("Key"));
  for (const pugi::xml_node each : result.children("CommonPrefixes"))
    listing.keys.emplace_back(each.child_value("Prefix"));
  return listing;
}

// AWS prefers the bucket in the host name, but its certificates do not cover a name with dots.
HttpUrl s3_bucket_url(HttpUrl server, const Bytes& bucket, bool is_amazon) {
  if (!is_amazon || bucket.find('.') != Bytes::npos) return server.below('/' + bucket);
  server.authority = server.host = bucket + '.' + server.host;
  return server;
}

Bytes describe_aws_reply(const HttpReply& reply) {
  const AwsError error = parse_aws_error(reply.body);
  if (error.code.empty()) return describe_reply(reply);
  // Further lines quote the request, with its session token.
  return describe_reply(reply,
                        error.code + ": " + error.message.substr(0, error.message.find('\n')));
}

}  // namespace naru::broker
