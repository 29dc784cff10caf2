// The checker of wills: each that is due comes once, and none that was called off.

#include <algorithm>
#include <map>

#include "test/support/claims.hpp"
#include "test/support/findings.hpp"

namespace naru::test {

namespace {

struct WillFate {
  std::size_t registered = never, due = never, cancelled = never;
};

// After a crash the broker waits ten seconds for a client to return, and where its lane has moved;
// who returns may keep or lose the will, so nothing is certain then. The crash may have come before
// it knew of the client's end. Each crash meanwhile begins that wait anew, after the time it is
// down.
bool saved_by_return(const Timeline& run, const Publish& will, std::size_t due) {
  constexpr Seconds noticed{15}, down_and_grace{20};
  const auto& records = run.history.records();
  Instant until = records[due].at + noticed;
  for (std::size_t i = due; i < records.size() && records[i].at < until; ++i) {
    if (fault_between(run, i, i + 1)) until = records[i].at + down_and_grace;
    // Between the two a cluster may lose the word that the connection before has ended.
    const bool returns =
        (records[i].event == Event::connect_sent || records[i].event == Event::connack) &&
        records[i].client == will.id.publisher;
    const bool was_disturbed = fault_between(run, will.sent, i) || moved_between(run, will.sent, i);
    if (returns && was_disturbed) return true;
  }
  return false;
}

// Nothing acknowledges DISCONNECT but that the broker lets the same client in again: what a fault
// soon after it, and before that, leaves of it is not known.
bool is_unsettled(const Timeline& run, std::size_t cancelled) {
  const auto& records = run.history.records();
  const auto known = std::find_if(
      records.begin() + static_cast<std::ptrdiff_t>(cancelled), records.end(),
      [&](const Record& record) {
        const bool in_time = record.at - at(run, cancelled).at < run.history.settled_after;
        const bool let_in = record.event == Event::connack && record.reason == 0;
        return !in_time || (let_in && record.client == at(run, cancelled).client);
      });
  return fault_between(run, cancelled, static_cast<std::size_t>(known - records.begin()));
}

std::vector<std::size_t> wills_received(const Timeline& run, const Session& session) {
  std::vector<std::size_t> found;
  for (const std::size_t index : session.received) {
    const Record& record = at(run, index);
    if (record.message.is_will() && is_live(record)) found.push_back(index);
  }
  return found;
}

const Indices& of(const Places& places, const MessageId& id) {
  static const Indices none;
  const auto found = places.find(id);
  return found == places.end() ? none : found->second;
}

void check_will(const Timeline& run, const Publish& will, const WillFate& fate,
                const Session& session, const Indices& copies, Findings& findings) {
  if (!copies.empty() && fate.cancelled != never && !is_unsettled(run, fate.cancelled)) {
    findings.add(name_of(run, will) + " was cancelled and reached " + name_of(session), &will,
                 {copies.begin(), copies.end()});
  } else if (copies.empty() && fate.due < session.drained && will.qos > 0) {
    const Subscription* by = entitling(run, session, will, fate.due);
    if (by != nullptr && !saved_by_return(run, will, fate.due))
      findings.add(name_of(run, will) + " was due and never reached " + name_of(session), &will,
                   {by->granted, fate.due, session.drained});
  }
}

}  // namespace

Violations check_wills(const Timeline& run) {
  Findings findings{run, "wills"};
  std::map<MessageId, WillFate> fates;
  const auto& records = run.history.records();
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (records[i].event == Event::will_due) fates[records[i].message].due = i;
    if (records[i].event == Event::will_cancelled) fates[records[i].message].cancelled = i;
  }
  std::vector<std::pair<Publish, WillFate>> wills;
  for (const Publish& publish : run.publishes)
    if (publish.id.is_will()) wills.emplace_back(publish, fates[publish.id]);
  for (const Session& session : run.sessions) {
    const std::vector<std::size_t> indices = wills_received(run, session);
    const Places delivered = deliveries(run, indices);
    Places received;
    for (const std::size_t index : indices) received[at(run, index).message].push_back(index);
    for (const auto& [will, fate] : wills) {
      check_will(run, will, fate, session, of(received, will.id), findings);
      const Indices& times = of(delivered, will.id);
      if (times.size() <= 1 || times.size() <= copies_allowed(run, session, will)) continue;
      findings.add(name_of(run, will) + " fired more than once for " + name_of(session), &will,
                   {times.begin(), times.end()});
    }
  }
  return findings.take();
}

}  // namespace naru::test
