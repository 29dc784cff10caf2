// broker/shard/retention/give_way.cpp
#include "broker/shard/retention/give_way.hpp"

#include <algorithm>
#include <ranges>

#include "broker/text/format_size.hpp"
#include "broker/text/rough_amounts.hpp"

namespace naru::broker {
namespace {

using Queue = DiskYield::Queue;
using Records = DiskYield::Records;

void add_records(Records& records, const Records& other) {
  for (const auto& [time, bytes] : other.bytes) records.bytes[time] += bytes;
  records.streams.insert(other.streams.begin(), other.streams.end());
}

std::uint64_t bytes_of(const Records& records) {
  std::uint64_t sum = 0;
  for (const auto& [time, bytes] : records.bytes) sum += bytes;
  return sum;
}

Millis time_since(StoreMillis then, StoreMillis now) { return Millis{now - std::min(now, then)}; }

// Returns for how long all owners have been absent. REQUIRES: at least one is absent.
Millis absence_of(const Queue& queue, StoreMillis now) {
  return time_since(std::ranges::max(queue.absent_since | std::views::values), now);
}

// Returns the large queues whose owners have all been absent for over `time`, the largest first.
std::vector<const Queue*> absent_queues(const DiskYield& yield, StoreMillis now, Millis time) {
  std::vector<const Queue*> queues;
  for (const auto& [name, queue] : yield.queues) {
    if (queue.bytes != 0 && queue.owners != 0 && queue.absent_since.size() == queue.owners &&
        absence_of(queue, now) > time)
      queues.push_back(&queue);
  }
  std::ranges::stable_sort(queues, std::greater{}, &Queue::bytes);
  return queues;
}

// Returns the most disk space that one byte of a record takes.
double space_per_byte(const DiskLevel& disk, const DiskYield& yield) {
  constexpr double uncompressed_with_key = 2;
  return std::min(uncompressed_with_key, static_cast<double>(disk.store_bytes) /
                                             static_cast<double>(yield.stream_bytes + 1));
}

// Returns the most that all three steps can free.
std::int64_t possible_gain(const DiskLevel& disk, const DiskYield& yield, StoreMillis now) {
  const auto records = static_cast<double>(bytes_of(yield.expired) + bytes_of(yield.sent));
  auto gain = static_cast<std::uint64_t>(records * space_per_byte(disk, yield));
  for (const Queue* queue : absent_queues(yield, now, forgotten_after)) gain += queue->bytes;
  return static_cast<std::int64_t>(std::min(gain, disk.store_bytes));
}

// Takes the oldest spans until `wanted` is covered, and returns the time of the last one.
StoreMillis take_oldest(const Records& records, double space_per_byte, double& wanted) {
  StoreMillis through = 0;
  for (const auto& [time, bytes] : records.bytes) {
    if (wanted <= 0) break;
    wanted -= static_cast<double>(bytes) * space_per_byte;
    through = time;
  }
  return through;
}

std::string describe_streams(const Records& records) {
  std::string names;
  for (const Bytes& name : records.streams) names += (names.empty() ? "" : ", ") + name;
  return (records.streams.size() == 1 ? "stream " : "streams ") + names;
}

std::string describe_time(Millis time) {
  return rough_duration(std::chrono::duration_cast<Seconds>(time));
}

std::string describe_queue(const Queue& queue, StoreMillis now) {
  constexpr std::size_t id_bytes_max = 200;
  const Bytes& id = queue.absent_since.begin()->first;
  const bool is_printable = id.size() <= id_bytes_max &&
                            std::ranges::none_of(id, [](unsigned char c) { return c < ' '; });
  const Millis absence = absence_of(queue, now);
  return (queue.owners == 1 ? "the session of " : "the sessions that share a subscription with ") +
         (is_printable ? id : "a client") + " (" + format_size(queue.bytes, SizeStyle::estimated) +
         ", absent for " + describe_time(absence) +
         (absence > forgotten_after ? ")" : "; only after a week of absence)");
}

}  // namespace

void DiskYield::add(const DiskYield& other) {
  add_records(expired, other.expired);
  add_records(sent, other.sent);
  for (const auto& [name, part] : other.queues) {
    Queue& queue = queues[name];
    queue.bytes += part.bytes;
    queue.owners += part.owners;
    queue.absent_since.insert(part.absent_since.begin(), part.absent_since.end());
  }
  stream_bytes += other.stream_bytes;
}

// On a disk that other files have nearly filled, most of the remaining space still holds records.
std::int64_t reserve_of(const DiskLevel& disk, const DiskYield& yield, StoreMillis now) {
  return std::min(static_cast<std::int64_t>(disk.reserve_max), possible_gain(disk, yield, now) / 5);
}

GiveWay decide_give_way(const DiskLevel& disk, const DiskYield& yield, StoreMillis now,
                        bool is_short) {
  const std::int64_t reserve = reserve_of(disk, yield, now);
  if (disk.headroom >= (is_short ? reserve + reserve / 2 : reserve)) return {};
  if (disk.headroom + possible_gain(disk, yield, now) <= 0) return {};

  auto wanted = static_cast<double>(2 * reserve - disk.headroom);
  GiveWay order{take_oldest(yield.expired, space_per_byte(disk, yield), wanted)};
  if (wanted <= 0) return order;
  // Queues can share their messages, so only a measurement tells what ending one has freed.
  if (const auto queues = absent_queues(yield, now, forgotten_after); !queues.empty()) {
    for (const auto& [id, since] : queues.front()->absent_since) order.sessions.push_back(id);
    return order;
  }
  order.sent_through = take_oldest(yield.sent, space_per_byte(disk, yield), wanted);
  return order;
}

std::string describe_yield(const DiskYield& yield, StoreMillis now) {
  constexpr std::size_t queues_max = 3;
  std::string text;
  const auto add = [&text](const std::string& step) {
    text += (text.empty() ? "" : ", then ") + step;
  };
  if (!yield.expired.bytes.empty()) {
    add("the records of " + describe_streams(yield.expired) +
        " that are past their retention and that a sink has not sent");
  }
  const std::vector<const Queue*> queues = absent_queues(yield, now, std::chrono::days{1});
  for (const Queue* queue : queues | std::views::take(queues_max)) add(describe_queue(*queue, now));
  if (!yield.sent.bytes.empty()) {
    add("the oldest records of " + describe_streams(yield.sent) + " (follow_disk; about " +
        describe_time(time_since(yield.sent.bytes.begin()->first, now)) + " old)");
  }
  return text;
}

}  // namespace naru::broker
