// broker/services/firmware/copy_calls.cpp
#include "broker/services/firmware/copy_calls.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/services/firmware/firmware_copies.hpp"
#include "broker/services/firmware/firmware_key.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

Served<FirmwareCopies*> copies_of(const Call& call) {
  const FirmwareFiles* const files = call.services->firmware;
  if (files != nullptr && files->copies != nullptr) return files->copies;
  return std::unexpected{
      refuse(409, "it keeps no firmware files; give all nodes the same firmware_ options")};
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<ListFirmwareCopies::Reply>> ListFirmwareCopies::serve(Call call, Request) {
  const Served<FirmwareCopies*> copies = copies_of(call);
  if (!copies) co_return std::unexpected{copies.error()};
  const Result<FileSizes> files = co_await (*copies)->list();
  if (!files) co_return std::unexpected{refuse(files.error())};
  Reply listed;
  for (const auto& [key, size] : *files) {
    if (!stem_of_key(key).empty()) listed.files.emplace_back(key, size);
  }
  co_return listed;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<Bytes>> ReadFirmwarePiece::serve(Call call, Request request) {
  const Served<FirmwareCopies*> copies = copies_of(call);
  if (!copies) co_return std::unexpected{copies.error()};
  const ByteRange range{request.first, request.end};
  if (range.first >= range.end || range.end - range.first > copy_piece_bytes)
    co_return std::unexpected{refuse(400, "the range of the piece is empty or too long")};
  Result<Bytes> piece = co_await (*copies)->read(std::move(request.key), range);
  if (!piece) co_return std::unexpected{refuse(piece.error())};
  co_return std::move(*piece);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<CheckFirmwareCopy::Reply>> CheckFirmwareCopy::serve(Call call, Request request) {
  const Served<FirmwareCopies*> copies = copies_of(call);
  if (!copies) co_return std::unexpected{copies.error()};
  CopyFetcher& fetcher = (*copies)->fetcher();
  if (request.retries) fetcher.forget_failure(request.key);
  // A file has its final name only after it has been checked and synced.
  const ByteRange last{request.size - 1, request.size};
  const Result<Bytes> last_byte = co_await (*copies)->read(request.key, last);
  const std::map<Bytes, Bytes> failures = fetcher.failures();
  if (const auto failure = failures.find(request.key); !last_byte && failure != failures.end())
    co_return std::unexpected{refuse(503, failure->second)};
  co_return Reply{last_byte.has_value(), fetcher.fetched_bytes()};
}

awaitable<Result<Bytes>> read_remote_piece(Control* control, std::uint16_t member, Bytes key,
                                           ByteRange range) {
  ReadFirmwarePiece::Request request{std::move(key), range.first, range.end};
  Served<Bytes> piece = co_await call_member<ReadFirmwarePiece>(
      own_call(control), member, std::move(request), copy_call_seconds);
  if (!piece) co_return Error{Errc::unavailable, reason_of(piece.error())};
  if (piece->size() != range.end - range.first)
    co_return Error{Errc::corrupt, "the piece has another size"};
  co_return std::move(*piece);
}

}  // namespace naru::broker
