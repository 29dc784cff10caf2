// test/broker/bridge/remote_filters_test.cpp
//
// Goal: of the copies that overlapping subscriptions bring, exactly one is relayed, and none is
// lost when the filters change. Method: topic lines and the identifiers of copies in.
#include "broker/bridge/remote_filters.hpp"

#include <catch2/catch.hpp>

#include "broker/mqtt/decoder.hpp"
#include "broker/mqtt/encoder.hpp"

namespace naru::broker::remote_filters_test {
namespace {

RemoteFilters filters_of(std::initializer_list<const char*> lines) {
  std::vector<TopicRule> rules;
  for (const char* const line : lines) rules.push_back(TopicRule::parse(line).value());
  return RemoteFilters{rules};
}

bool is_relayed(const RemoteFilters& filters, BytesView topic,
                const std::vector<std::uint32_t>& ids) {
  mqtt::PublishHead head;
  head.subscription_ids = ids;
  Bytes packet;
  mqtt::encode_publish(packet, mqtt::Version::v5, head, topic, {}, "x");
  mqtt::Frame frame;
  mqtt::Publish publish;
  REQUIRE(mqtt::next_frame(packet, 0, frame) == mqtt::Framing::complete);
  REQUIRE(mqtt::decode_publish(frame, mqtt::Version::v5, publish) == mqtt::DecodeError::none);
  return !filters.is_extra_copy(publish);
}

}  // namespace

TEST_CASE("Only the copy of the first matching filter is relayed", "[bridge]") {
  const RemoteFilters filters = filters_of({"a/+/x in 1", "a/b/+ both 2", "c in 0", "a/# out 2"});
  const auto& entries = filters.entries();
  REQUIRE(entries.size() == 3);
  CHECK(entries[0].filter == "a/b/+");
  CHECK(entries[2].id == 0);
  const std::uint32_t high = entries[0].id, low = entries[1].id;
  CHECK(is_relayed(filters, "a/b/x", {high}));
  CHECK_FALSE(is_relayed(filters, "a/b/x", {low}));
  CHECK(is_relayed(filters, "a/b/x", {low, high}));
  CHECK(is_relayed(filters, "a/b/x", {}));
  CHECK(is_relayed(filters, "a/c/x", {low}));
}

TEST_CASE("A copy that was queued under other filters is relayed", "[bridge]") {
  const RemoteFilters before = filters_of({"a/# in 1", "a/c in 1"});
  const RemoteFilters after = filters_of({"a/# in 1", "a/c in 1", "a/b in 2"});
  CHECK(is_relayed(after, "a/b", {before.entries()[0].id}));
}

TEST_CASE("After a refused filter every copy is relayed", "[bridge]") {
  RemoteFilters filters = filters_of({"a/b in 2", "a/# in 1"});
  const std::uint32_t low = filters.entries()[1].id;
  CHECK(filters.drop_ids());
  CHECK(is_relayed(filters, "a/b", {low}));
  CHECK_FALSE(filters.drop_ids());
}

TEST_CASE("A topic line can be quoted or shared", "[bridge]") {
  CHECK(TopicRule::parse("\"a b/#\" in 1")->pattern == "a b/#");
  CHECK_FALSE(TopicRule::parse("\"a b/# in 1").has_value());
  const auto* const line = GENERATE("$share/g/jobs/# both 1 l/ r/", "jobs/# both 1 l/ $share/g/r/");
  const TopicRule rule = TopicRule::parse(line).value();
  CHECK(rule.filter(Side::remote) == "$share/g/r/jobs/#");
  CHECK(rule.filter(Side::local) == "l/jobs/#");
  CHECK(map_topic({rule}, Side::remote, "r/jobs/1") == "l/jobs/1");
}

}  // namespace naru::broker::remote_filters_test
