// broker/net/aws/aws_documents.hpp
//
// Parsers for what AWS services and tools write: credentials, profiles and errors.
//
// No IO. Any thread. Linear in the text. No error repeats a secret.
#pragma once

#include <map>
#include <optional>

#include "broker/net/aws/sigv4.hpp"

namespace naru::broker {

// Returns an error if a part is missing or could not stand in a header.
Result<AwsCredentials> checked_credentials(AwsCredentials credentials);
// Reads the JSON of a container endpoint or of the instance metadata service.
Result<AwsCredentials> parse_json_credentials(BytesView text);
// Reads the XML response to AssumeRoleWithWebIdentity.
Result<AwsCredentials> parse_sts_credentials(BytesView text);

using AwsProfile = std::map<Bytes, Bytes, std::less<>>;
// Adds the keys of one section of an INI file to the profile, replacing those that it has.
void read_profile_section(BytesView text, BytesView section, AwsProfile& profile);

struct AwsError {
  Bytes code, message;
};
// Reads an error in XML or JSON. Both members are empty if the body is neither.
AwsError parse_aws_error(BytesView body);
Bytes describe_aws_reply(const HttpReply& reply);

// Reads the XML response to CreateMultipartUpload. Returns an empty string if it has no id.
Bytes parse_upload_id(BytesView body);
struct ObjectListing {
  std::vector<Bytes> keys;  // With the common prefixes.
  Bytes continuation;       // Empty on the last page.
};
// Reads the XML response to ListObjectsV2.
std::optional<ObjectListing> parse_object_listing(BytesView body);
// Returns the URL of a bucket on a server.
HttpUrl s3_bucket_url(HttpUrl server, const Bytes& bucket, bool is_amazon);

// Returns the value of a string in a JSON object, or an empty string.
Bytes json_string_member(BytesView object, const Bytes& name);

}  // namespace naru::broker
