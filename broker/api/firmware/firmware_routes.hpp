// broker/api/firmware/firmware_routes.hpp
//
// The routes of the firmware catalogue, and the check of a download. Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/firmware/download_server.hpp"

namespace naru::broker {

Answer put_firmware(Call call);
Answer store_firmware_record(Call call);
Answer list_firmware(Call call);
Answer delete_firmware(Call call);
Answer count_firmware_versions(Call call);

// Asks the leader that has made the ticket in the path. Errc::not_found means no access.
awaitable<Result<DownloadedFile>> find_download(Control* control, RecordMirror* mirror,
                                                std::vector<Bytes> path);

// A leader's side of the lane calls `ticket` and `versions`.
Answer answer_ticket_call(Control* control, Json call);
Answer answer_versions_call(Control* control, Json call);

}  // namespace naru::broker
