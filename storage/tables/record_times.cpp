#include "storage/tables/record_times.hpp"

#include "storage/base/byte_reader.hpp"
#include "storage/tables/message.hpp"

namespace naru::storage {
namespace {

// Reads the third field of the stored form, so that a message without expiry is never copied.
bool may_expire(BytesView encoded) {
  ByteReader in{encoded};
  in.bytes(2);  // Version and flags.
  return in.leb() != 0;
}

struct Shifter {
  const TimeShift& shift;

  void due(StoreMillis& at) const {
    if (at != 0) at = at > shift.from ? shift.to + (at - shift.from) : 1;
  }
  // What was longer ago than the other node knows of was when its time began.
  void past(StoreMillis& at) const {
    if (at == 0 || at > shift.from) return due(at);  // A grace period dates a disconnect ahead.
    const StoreMillis ago = shift.from - at;
    at = ago < shift.to ? shift.to - ago : 1;
  }
  void message(SharedBytes& bytes) const {
    const MessageRef known = bytes && may_expire(*bytes) ? Message::decode(*bytes) : nullptr;
    if (!known) return;
    MessageView view = known->view();
    due(view.expires_at);
    bytes = Message::encoded_of(Message::make(view));
  }

  void row(SessionRow& row) const {
    past(row.created_at);
    past(row.changed_at);
    due(row.will_due_at);
    if (row.will) message(row.will->message);
  }
  void row(OutboxRow& row) const { due(row.due_at); }
  // A command's retention, and the time for its device's result, count from its expiry.
  void row(CommandRow& row) const { past(row.expires_at); }
  void row(StreamRow& row) const { message(row.message); }
  void row(PaceRow& row) const {
    past(row.begun_at);
    message(row.message);
  }

  void operator()(StreamDated& body) const { body.until += shift.to - shift.from; }
  void operator()(StreamSized& body) const {
    for (RecordSpan& span : body.spans) past(span.appended_at);
  }
  template <class Each>
  void operator()(Each& body) const {
    if constexpr (requires { row(body.row); }) row(body.row);
    if constexpr (requires { body.message; }) message(body.message);
  }
};

}  // namespace

void shift_times(Record& record, const TimeShift& shift) {
  if (shift.from != shift.to) std::visit(Shifter{shift}, record.body);
}

}  // namespace naru::storage
