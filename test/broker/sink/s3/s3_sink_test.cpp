// test/broker/sink/s3/s3_sink_test.cpp
//
// The S3 sink's protocol against a model bucket. Requests fail, lose their response or take effect
// late, while crashed and deposed writers send the same records.

#include "broker/sink/s3/s3_sink.hpp"

#include <algorithm>
#include <functional>
#include <map>

#include <catch2/catch.hpp>

#include "broker/sink/s3/upload_journal.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker::s3_sink_test {
namespace {

struct ModelBucket final : HttpTransport {
  struct Request {
    Bytes method, key, body;
    HttpReply with_headers;
  };

  explicit ModelBucket(Rng& random) : rng(random) {}

  HttpReply perform(HttpCall call) override {
    if (between_requests && rng.below(4) == 0) between_requests();
    if (!delayed.empty() && rng.below(4) == 0) {
      apply(delayed.back());
      delayed.pop_back();
    }
    Request request{Bytes{call.method}, call.url.path, Bytes{call.body}, {0, {}, {}, call.headers}};
    const std::uint64_t fault = between_requests ? rng.below(12) : 9;
    if (fault == 0) apply(request);
    if (fault == 1) delayed.push_back(request);
    return fault <= 2 ? HttpReply{0, "no response"} : apply(request);
  }

  HttpReply apply(const Request& request) {
    const auto found = objects.find(request.key);
    const BytesView etag = request.with_headers.header("If-Match");
    if (found == objects.end() && (request.method != "PUT" || !etag.empty())) {
      return {404, {}, "<Error><Code>NoSuchKey</Code></Error>"};
    }
    if (request.method != "PUT") return found->second;
    if (found != objects.end() && found->second.header("etag") != etag) return {412};
    HttpReply& object =
        objects[request.key] = {200, {}, request.body, request.with_headers.headers};
    object.headers.emplace_back("etag", std::to_string(++writes));
    return object;
  }

  std::vector<Bytes> lines() const {
    std::vector<Bytes> all;
    for (const auto& [key, object] : objects) {
      if (key.find("/_naru") != Bytes::npos) continue;
      for (BytesView rest = object.body; !rest.empty();) all.emplace_back(take_until(rest, '\n'));
    }
    std::ranges::sort(all);
    return all;
  }

  Rng& rng;
  std::function<void()> between_requests;  // Without it there are no faults.
  std::map<Bytes, HttpReply> objects;
  std::vector<Request> delayed;
  int writes = 0;
};

constexpr LaneId lanes = 3;
constexpr std::uint64_t lane_end = 25;

Bytes line_at(LaneId lane, std::uint64_t offset) {
  return std::to_string(lane) + '-' + std::to_string(offset);
}

struct Writer {
  std::unique_ptr<SinkService> service;
  std::map<LaneId, std::uint64_t> next;  // Of the lanes that it leads, or believes that it leads.
  std::vector<BatchItem> batch{};
  bool is_busy = false;
};

struct Fleet {
  explicit Fleet(std::uint64_t seed) : rng(seed) {
    config.url = "http://s3";
    config.destination = "b";
    config.partition = "%S";
    for (LaneId lane = 0; lane < lanes; ++lane) committed[lane] = 1;
    for (Writer& writer : writers) restart(writer, true);
  }

  void restart(Writer& writer, bool leads_all) {
    ServiceSetup setup{config, "m", "s"};
    writer = {s3_kind().make(setup), committed};
    if (!leads_all) std::erase_if(writer.next, [&](const auto&) { return rng.below(2) == 0; });
  }

  void step(Writer& writer) {
    if (writer.is_busy) return;
    if (writer.batch.empty()) read_batch(writer);
    if (writer.batch.empty()) return;
    writer.is_busy = true;
    writer.service->deliver({bucket, cancellation}, writer.batch);
    writer.is_busy = false;
    const std::vector<Bytes> stored = bucket.lines();
    std::erase_if(writer.batch, [&](const BatchItem& item) {
      if (item.fate == BatchItem::Fate::pending) return false;
      REQUIRE(std::ranges::count(stored, line_at(item.place.lane, item.place.offset)) == 1);
      return true;
    });
    if (!writer.batch.empty() || rng.below(3) != 0) return;
    for (const auto& [lane, next] : writer.next) committed[lane] = std::max(committed[lane], next);
  }

  void read_batch(Writer& writer) {
    for (auto& [lane, next] : writer.next) {
      for (std::uint64_t more = rng.below(5); more != 0 && next < lane_end; --more, ++next) {
        // Two nodes have received the messages, and their clocks differ by a partition.
        writer.batch.push_back({.place = {lane, next},
                                .origin = next % 3 / 2,
                                .received_at = next * 200 + next % 2 * 1'000,
                                .data = line_at(lane, next) + '\n'});
      }
    }
  }

  Rng rng;
  ServiceConfig config;
  Cancellation cancellation;
  ModelBucket bucket{rng};
  std::map<LaneId, std::uint64_t> committed;
  std::array<Writer, 3> writers;
};

}  // namespace

TEST_CASE("A bucket holds each record once, whoever writes it and whatever fails", "[sink]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 101));
  Fleet fleet{seed};
  const auto any_step = [&] { fleet.step(fleet.writers.at(fleet.rng.below(3))); };
  fleet.bucket.between_requests = any_step;
  for (int round = 0; round < 60; ++round) {
    any_step();
    if (fleet.rng.below(6) == 0) fleet.restart(fleet.writers.at(fleet.rng.below(3)), false);
  }
  fleet.bucket.between_requests = nullptr;
  fleet.restart(fleet.writers[0], true);
  for (int round = 0; round < 150; ++round) fleet.step(fleet.writers[0]);
  for (const auto& request : fleet.bucket.delayed) fleet.bucket.apply(request);

  std::vector<Bytes> expected;
  for (LaneId lane = 0; lane < lanes; ++lane) {
    for (std::uint64_t at = 1; at < lane_end; ++at) expected.push_back(line_at(lane, at));
  }
  std::ranges::sort(expected);
  CHECK(fleet.bucket.lines() == expected);
}

TEST_CASE("A journal of format 1 stays readable", "[sink]") {
  const Bytes text =
      "naru-s3-journal 1\n5 8231=101 1795338000123\nupload dt=2026-11-22/a b.ndjson.gz\n"
      "5 8231=140 1795338060456\n";
  const auto journal = UploadJournal::parse(text);
  REQUIRE(journal);
  CHECK(journal->marks.at({5, 8231}) == DeliveryMark{101, 1'795'338'000'123});
  CHECK(journal->uploads.at("dt=2026-11-22/a b.ndjson.gz").at({5, 8231}).next == 140);
  CHECK(journal->text() == text);
  CHECK_FALSE(UploadJournal::parse("naru-s3-journal 2\n"));
  CHECK_FALSE(UploadJournal::parse("naru-s3-journal 1\n256 1=1 1\n"));
}

}  // namespace naru::broker::s3_sink_test
