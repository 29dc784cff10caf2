#include "test/sim/stream_check.hpp"

#include <map>
#include <tuple>

#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::test {

namespace {

constexpr BytesView stream_name = "telemetry";
constexpr std::string_view filter = "load/+/0";

class Telemetry {
 public:
  explicit Telemetry(const Timeline& run) : run_(run) {}

  void read(const storage::KvStore& store) {
    const auto rows = storage::scan_unpacked(store, storage::Family::stream, {}, {});
    for (; rows->valid(); rows->next()) {
      const BytesView key = rows->key().substr(3);  // Behind lane and size of the name.
      if (!key.starts_with(stream_name) || key[stream_name.size()] != 'r') continue;
      storage::StreamRow row;
      if (!storage::decode_row(rows->value(), row) || !row.message) return fail("a stream's row");
      if (row.sequence != ++sequences_[row.key]) {
        fail("record " + std::to_string(row.sequence) + " of key " + row.key + " is number " +
             std::to_string(sequences_[row.key]));
      }
      const auto message = storage::Message::decode(*row.message);
      MessageId id;
      const bool is_known =
          message && parse_payload(message->view().payload, message->view().topic, id);
      const Publish* const publish = is_known ? run_.find(id) : nullptr;
      if (publish == nullptr) {
        fail("a record of the stream that nobody published");
      } else if (++stored_[id] == 1) {
        follow(*publish);
      }
    }
  }

  std::vector<std::string> judge() && {
    for (const Publish& publish : run_.publishes) {
      if (!filter_matches(filter, run_.history.text(publish.topic)) || publish.qos == 0) continue;
      const auto found = stored_.find(publish.id);
      const std::size_t copies = found == stored_.end() ? 0 : found->second;
      if (publish.acked != never && copies == 0) {
        fail("acknowledged and not in the stream: " + run_.history.line(publish.sent));
      }
      const std::size_t most = publish.qos == 2 ? 1 : publish.attempts;
      if (copies > most) fail("too often in the stream: " + run_.history.line(publish.sent));
    }
    return std::move(faults_);
  }

 private:
  // Of what a connection sends once, nothing comes behind what it has sent later.
  void follow(const Publish& publish) {
    const std::uint32_t connection = run_.history.records()[publish.sent].connection;
    std::uint64_t& last = last_[{publish.id.publisher, connection, publish.qos}];
    if (publish.attempts == 1 && publish.id.counter < last) {
      fail("out of order in the stream: " + run_.history.line(publish.sent));
    }
    if (publish.attempts == 1) last = std::max(last, publish.id.counter);
  }
  void fail(std::string why) { faults_.push_back(std::move(why)); }

  const Timeline& run_;
  std::map<Bytes, std::uint64_t> sequences_;
  std::map<MessageId, std::size_t> stored_;
  std::map<std::tuple<std::uint32_t, std::uint32_t, std::uint8_t>, std::uint64_t> last_;
  std::vector<std::string> faults_;
};

}  // namespace

broker::RuleSet telemetry_rules() {
  broker::RuleSet rules;
  auto key = broker::KeyTemplate::parse("${topic[1]}");
  NARU_CHECK(key.has_value());
  rules.push_back({Bytes{stream_name}, {Bytes{filter}}, Bytes{stream_name}, std::move(*key)});
  return rules;
}

std::vector<std::string> check_telemetry(const std::vector<const storage::KvStore*>& stores,
                                         const Timeline& run) {
  Telemetry telemetry{run};
  for (const storage::KvStore* const store : stores) telemetry.read(*store);
  return std::move(telemetry).judge();
}

}  // namespace naru::test
