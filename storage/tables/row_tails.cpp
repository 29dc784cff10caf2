// storage/tables/row_tails.cpp
#include "storage/tables/row_tails.hpp"

#include "storage/tables/lane_rows.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::storage {
namespace {

constexpr std::size_t row_number_bytes = sizeof(std::uint64_t);
constexpr std::size_t long_tail_bytes = 3 * StreamPacker::pack_bytes + StreamPacker::pack_bytes / 2;

Bytes row_name(Family family, BytesView key) {
  return Bytes{static_cast<char>(family)}.append(key);
}

Bytes row_name(BytesView tail, std::uint64_t number) {
  Bytes name{tail};
  ByteWriter{name}.u64(number);
  return name;
}

bool is_device_row(const Batch::Change& change) {
  ByteReader key{change.key};
  key.u16();
  return change.family == Family::stream && key.bytes(key.u8()) == device_rows_stream &&
         key.u8() == 'c';
}

void add_operation(Bytes& block, char kind, BytesView first, BytesView second) {
  block.push_back(kind);
  Encoder{block}(first, second);
}

template <class Visitor>
void each_tail_row(BytesView tail, const Visitor& visit) {
  for (ByteReader in{tail}; !in.empty();) {
    const std::uint64_t number = in.leb();
    visit(number, in.block());
  }
}

void pack_changes(BytesView name, BytesView tail, Batch& rows) {
  Bytes changes;
  std::uint64_t last = 0;
  const auto end_row = [&] {
    if (changes.empty()) return;
    rows.put(Family::session, row_name(name.substr(1), last),
             pack_state_changes(std::exchange(changes, {})));
  };
  each_tail_row(tail, [&](std::uint64_t number, BytesView value) {
    if (number == 0) return end_row();
    changes += value;
    last = number;
  });
  end_row();
}

void pack_tail(BytesView name, BytesView tail, Batch& rows, Bytes& block) {
  add_operation(block, 'e', name, end_of_prefix(name));
  if (name.starts_with(static_cast<char>(Family::session))) return pack_changes(name, tail, rows);
  ByteReader key{name.substr(1)};
  // Packs of equal size leave no small one over.
  const std::size_t packs = std::max<std::size_t>(1, tail.size() / StreamPacker::pack_bytes);
  StreamPacker packer{rows, key.u16(), key.bytes(key.u8()), tail.size() / packs * 9 / 8};
  each_tail_row(
      tail, [&](std::uint64_t offset, BytesView value) { packer.add(offset, value.substr(1)); });
  packer.flush();
}

}  // namespace

// A large record gains nothing from a pack, and would be logged twice.
bool belongs_in_tail(Family family, BytesView key, BytesView value) {
  if (family != Family::stream) return is_state_changes_key(family, key);
  return StreamRecordKey::parse(key) && value.starts_with(static_cast<char>(Packing::none)) &&
         value.size() < StreamPacker::pack_bytes / 2;
}

RowTails::Tails::const_iterator RowTails::first_reaching(BytesView name) const {
  const auto next = tails_.lower_bound(name);
  return next != tails_.begin() && name.starts_with(std::prev(next)->first) ? std::prev(next)
                                                                            : next;
}

bool RowTails::take(const Batch::Change& change, Bytes& block) const {
  const auto [op, family, key, value] = change;
  if (op == Batch::Op::put && belongs_in_tail(family, key, value)) {
    block.push_back('p');
    ByteWriter writer{block};
    writer.leb(1 + key.size());
    writer.u8(static_cast<std::uint8_t>(family));
    writer.bytes(key);
    writer.block(value);
    return true;
  }
  if (block.empty() && tails_.empty()) return false;
  if (op == Batch::Op::erase_range) {
    add_operation(block, 'e', row_name(family, key), row_name(family, value));
  } else if (is_device_row(change)) {
    // An erasure stores the state, and then deletes the changes before it. They must not share a
    // row with later ones.
    add_operation(block, 's', row_name(Family::session, key.substr(0, 2)) + 'x', {});
  }
  return false;
}

void RowTails::pack_long(Batch& rows, Bytes& block) const {
  for (const Bytes& name : long_) pack_tail(name, tails_.at(name), rows, block);
}

std::optional<Bytes> RowTails::pack_from(BytesView from, std::size_t bytes, Batch& rows,
                                         Bytes& block) const {
  for (auto tail = tails_.lower_bound(from); tail != tails_.end(); ++tail) {
    if (bytes == 0) return tail->first;
    bytes -= std::min(bytes, tail->second.size());
    pack_tail(tail->first, tail->second, rows, block);
  }
  return std::nullopt;
}

void RowTails::erase(BytesView from, BytesView to) {
  for (auto tail = first_reaching(from); tail != tails_.end() && tail->first < to;) {
    Bytes kept;
    const auto keep_others = [&](std::uint64_t number, BytesView value) {
      const Bytes name = row_name(tail->first, number);
      if (number == 0 ? !kept.empty() : name < from || name >= to) Encoder{kept}(number, value);
    };
    if (tail->first < from || to.starts_with(tail->first)) each_tail_row(tail->second, keep_others);
    long_.erase(tail->first);
    if (kept.empty()) {
      tail = tails_.erase(tail);
    } else {
      tails_.at((tail++)->first) = std::move(kept);
    }
  }
}

bool RowTails::apply(BytesView block) {
  for (ByteReader in{block}; !in.empty();) {
    const std::uint8_t kind = in.u8();
    const BytesView name = in.block(), value = in.block();
    if (!in.ok() || name.empty()) return false;
    const auto family = static_cast<Family>(name[0]);
    if (kind == 'e') {
      erase(name, value);
    } else if (kind == 's' && family == Family::session) {
      if (const auto tail = tails_.find(name); tail != tails_.end())
        Encoder{tail->second}(0U, BytesView{});
    } else if (kind == 'p' && belongs_in_tail(family, name.substr(1), value)) {
      const BytesView prefix = name.substr(0, name.size() - row_number_bytes);
      auto tail = tails_.find(prefix);
      if (tail == tails_.end()) tail = tails_.emplace(prefix, Bytes{}).first;
      Encoder{tail->second}(ByteReader{name.substr(prefix.size())}.u64(), value);
      if (tail->second.size() > long_tail_bytes) long_.insert(tail->first);
    } else {
      return false;
    }
  }
  return true;
}

RowTails::Rows RowTails::between(Family family, BytesView from, BytesView to) const {
  const Bytes first = row_name(family, from);
  const Bytes end = to.empty() ? Bytes{static_cast<char>(first[0] + 1)} : row_name(family, to);
  Rows rows;
  for (auto tail = first_reaching(first); tail != tails_.end() && tail->first < end; ++tail) {
    Bytes name = tail->first;
    each_tail_row(tail->second, [&](std::uint64_t number, BytesView value) {
      name.resize(tail->first.size());
      ByteWriter{name}.u64(number);
      if (number != 0 && name >= first && name < end) rows.emplace_back(name.substr(1), value);
    });
  }
  return rows;
}

}  // namespace naru::storage
