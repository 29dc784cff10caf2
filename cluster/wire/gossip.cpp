#include "cluster/wire/gossip.hpp"

#include <algorithm>
#include <type_traits>

#include "storage/base/check.hpp"

namespace naru::cluster {
namespace {

constexpr std::uint8_t format = 1;
constexpr std::size_t address_bytes = 18;
constexpr std::size_t head_bytes = 2 + 3 * NodeId::size + 8 + address_bytes;
constexpr std::size_t row_head_bytes = 3;
constexpr std::size_t health_bytes = 10;
constexpr std::size_t member_bytes = 2 * NodeId::size + 8 + 1 + address_bytes + health_bytes;
constexpr std::size_t links_bytes = NodeId::size + 8 + 1;
constexpr std::size_t tombstone_bytes = NodeId::size + 8;

// What a kind has behind the head, in this order.
enum Part : unsigned {
  number = 1,
  about = 2,
  about_address = 4,
  health = 8,
  digest = 16,
  wants_back = 32,
};
struct KindRow {
  GossipKind kind;
  unsigned parts;
};
constexpr std::array kind_rows = {
    KindRow{GossipKind::probe, number},
    KindRow{GossipKind::answer, number | about | health},
    KindRow{GossipKind::probe_for, number | about | about_address},
    KindRow{GossipKind::cannot, number | about},
    KindRow{GossipKind::news, 0},
    KindRow{GossipKind::sync_ask, digest},
    KindRow{GossipKind::sync_page, wants_back},
    KindRow{GossipKind::conflict, number | about_address},
};

const KindRow* find_kind(GossipKind kind) {
  const auto found = std::ranges::find(kind_rows, kind, &KindRow::kind);
  return found == kind_rows.end() ? nullptr : &*found;
}

std::size_t parts_size(unsigned parts) {
  std::size_t size = 0;
  if ((parts & number) != 0) size += 4;
  if ((parts & about) != 0) size += NodeId::size;
  if ((parts & about_address) != 0) size += address_bytes;
  if ((parts & health) != 0) size += health_bytes;
  if ((parts & digest) != 0) size += 8;
  if ((parts & wants_back) != 0) size += 1;
  return size;
}

std::size_t body_size(const Row& row) {
  if (std::holds_alternative<MemberRow>(row)) return member_bytes;
  if (std::holds_alternative<TombstoneRow>(row)) return tombstone_bytes;
  return links_bytes + std::get<LinksRow>(row).down.size() * NodeId::size;
}

// -- Writing -------------------------------------------------------------------------------------

void write(ByteWriter& out, const Version& version) {
  out.u32(version.incarnation);
  out.u32(version.refutation);
}
void write(ByteWriter& out, const Address& address) {
  out.bytes({reinterpret_cast<const char*>(address.ip.data()), address.ip.size()});
  out.u16(address.port);
}
void write(ByteWriter& out, const Health& value) {
  out.u32(value.number);
  out.u8(static_cast<std::uint8_t>((value.serving ? 1 : 0) | (value.disk_ok ? 2 : 0)));
  out.u16(value.feature_level);
  out.u8(value.load);
  out.u16(value.commit_millis);
}
void write(ByteWriter& out, const MemberRow& row) {
  row.node.write(out);
  write(out, row.version);
  out.u8(static_cast<std::uint8_t>(row.state));
  write(out, row.address);
  row.by.write(out);
  write(out, row.health);
}
void write(ByteWriter& out, const LinksRow& row) {
  NARU_CHECK(row.down.size() <= links_down_most);
  row.node.write(out);
  out.u32(row.incarnation);
  out.u32(row.number);
  out.u8(static_cast<std::uint8_t>(row.down.size()));
  for (const NodeId& node : row.down) node.write(out);
}
void write(ByteWriter& out, const TombstoneRow& row) {
  row.node.write(out);
  out.u32(row.generation);
  out.u32(row.seconds_left);
}

// -- Reading -------------------------------------------------------------------------------------

Version read_version(ByteReader& in) {
  Version version;
  version.incarnation = in.u32();
  version.refutation = in.u32();
  if (version.incarnation == 0) in.fail();
  return version;
}
Address read_address(ByteReader& in) {
  Address address;
  const BytesView ip = in.bytes(address.ip.size());
  if (!in.ok()) return address;
  std::memcpy(address.ip.data(), ip.data(), ip.size());
  address.port = in.u16();
  if (address.port == 0) in.fail();
  return address;
}
NodeId read_somebody(ByteReader& in) {
  const NodeId node = NodeId::read(in);
  if (node.is_nobody()) in.fail();
  return node;
}
Health read_health(ByteReader& in) {
  Health value;
  value.number = in.u32();
  const std::uint8_t flags = in.u8();
  value.serving = (flags & 1) != 0;
  value.disk_ok = (flags & 2) != 0;
  value.feature_level = in.u16();
  value.load = in.u8();
  value.commit_millis = in.u16();
  if (flags > 3) in.fail();
  return value;
}
void read(ByteReader& in, MemberRow& row) {
  row.node = read_somebody(in);
  row.version = read_version(in);
  const std::uint8_t state = in.u8();
  row.state = static_cast<MemberState>(state);
  row.address = read_address(in);
  row.by = NodeId::read(in);
  row.health = read_health(in);
  if (state > static_cast<std::uint8_t>(MemberState::left)) return in.fail();
  const bool accused = row.state == MemberState::suspect || row.state == MemberState::dead;
  if (accused == row.by.is_nobody() || row.by == row.node) in.fail();
}
void read(ByteReader& in, LinksRow& row) {
  row.node = read_somebody(in);
  row.incarnation = in.u32();
  row.number = in.u32();
  const std::size_t count = in.u8();
  if (count > links_down_most || row.incarnation == 0) return in.fail();
  for (std::size_t i = 0; i < count && in.ok(); ++i) row.down.push_back(read_somebody(in));
}
void read(ByteReader& in, TombstoneRow& row) {
  row.node = read_somebody(in);
  row.generation = in.u32();
  row.seconds_left = in.u32();
  if (row.generation == 0) in.fail();
}

template <class Kind>
void read_row(ByteReader& body, ByteReader& in, std::vector<Row>& rows) {
  Kind row;
  read(body, row);
  if (!body.done()) return in.fail();
  rows.emplace_back(std::move(row));
}

void read_rows(ByteReader& in, std::vector<Row>& rows) {
  const std::size_t count = in.u8();
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const std::uint8_t kind = in.u8();
    ByteReader body = in.take(in.u16());
    switch (kind) {
      case 1: read_row<MemberRow>(body, in, rows); break;
      case 2: read_row<LinksRow>(body, in, rows); break;
      case 3: read_row<TombstoneRow>(body, in, rows); break;
      case 0: in.fail(); break;
      default: break;
    }
  }
}

void read_parts(ByteReader& in, unsigned parts, Gossip& gossip) {
  if ((parts & number) != 0) gossip.number = in.u32();
  if ((parts & about) != 0) gossip.about = read_somebody(in);
  if ((parts & about_address) != 0) gossip.about_address = read_address(in);
  if ((parts & health) != 0) gossip.health = read_health(in);
  if ((parts & digest) != 0) gossip.digest = in.u64();
  if ((parts & wants_back) == 0) return;
  const std::uint8_t flag = in.u8();
  gossip.wants_back = flag == 1;
  if (flag > 1) in.fail();
}

}  // namespace

std::size_t row_size(const Row& row) { return row_head_bytes + body_size(row); }

std::size_t gossip_size(const Gossip& gossip) {
  const KindRow* const kind = find_kind(gossip.kind);
  NARU_CHECK(kind != nullptr);
  std::size_t size = head_bytes + parts_size(kind->parts) + 1;
  for (const Row& row : gossip.rows) size += row_size(row);
  return size;
}

Bytes encode_gossip(const Gossip& gossip) {
  const std::size_t size = gossip_size(gossip);
  NARU_CHECK(size <= datagram_bytes);
  Bytes bytes;
  bytes.reserve(size);
  ByteWriter out{bytes};
  out.u8(format);
  out.u8(static_cast<std::uint8_t>(gossip.kind));
  gossip.cluster.write(out);
  gossip.sender.write(out);
  write(out, gossip.version);
  write(out, gossip.address);
  gossip.target.write(out);
  const unsigned parts = find_kind(gossip.kind)->parts;
  if ((parts & number) != 0) out.u32(gossip.number);
  if ((parts & about) != 0) gossip.about.write(out);
  if ((parts & about_address) != 0) write(out, gossip.about_address);
  if ((parts & health) != 0) write(out, gossip.health);
  if ((parts & digest) != 0) out.u64(gossip.digest);
  if ((parts & wants_back) != 0) out.u8(gossip.wants_back ? 1 : 0);
  out.u8(static_cast<std::uint8_t>(gossip.rows.size()));
  for (const Row& row : gossip.rows) {
    out.u8(static_cast<std::uint8_t>(row.index() + 1));
    out.u16(static_cast<std::uint16_t>(body_size(row)));
    std::visit([&out](const auto& each) { write(out, each); }, row);
  }
  return bytes;
}

GossipError decode_gossip(BytesView bytes, Gossip& gossip) {
  gossip = {};
  if (bytes.size() > datagram_bytes) return GossipError::malformed;
  ByteReader in{bytes};
  if (in.u8() != format) return in.ok() ? GossipError::other_format : GossipError::malformed;
  gossip.kind = static_cast<GossipKind>(in.u8());
  const KindRow* const kind = find_kind(gossip.kind);
  if (kind == nullptr) return GossipError::malformed;
  gossip.cluster = ClusterId::read(in);
  gossip.sender = read_somebody(in);
  gossip.version = read_version(in);
  gossip.address = read_address(in);
  gossip.target = NodeId::read(in);
  read_parts(in, kind->parts, gossip);
  read_rows(in, gossip.rows);
  return in.done() ? GossipError::none : GossipError::malformed;
}

}  // namespace naru::cluster
