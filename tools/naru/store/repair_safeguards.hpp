// tools/naru/store/repair_safeguards.hpp
//
// Some rows restrict others: a guard its command, a deny entry a grant, the time an expiry. These
// functions keep a repair that loses such a row from lifting its restriction unnoticed.
//
// File IO, on the store of a stopped broker.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/kv/rocks_kv.hpp"
#include "tools/naru/store/readable_rows.hpp"

namespace naru::tools {

using Gaps = std::span<const ReadableRows::Gap>;

Result<std::unique_ptr<storage::RocksKv>> open_for_repair(const std::string& directory);
// Returns true if the gap can have had a key with this prefix.
bool touches_prefix(const ReadableRows::Gap& gap, storage::Family family, BytesView prefix);
// Returns true if only values of the streams' blob files are unreadable.
bool is_in_blobs(const ReadableRows::Gap& gap);
// Returns true if a version of the row that the damage may have replaced is better than none.
bool is_safe_if_outdated(storage::Family family, BytesView key, BytesView value);
// Returns what the gaps may cost besides their records, and what the operator must then do.
std::vector<std::string> describe_side_effects(Gaps gaps);
// Restores the lost definitions from the node's copy, withdraws the incomplete commands, and holds
// the other open ones. Fails if the store has lost its time.
Result<void> apply_safeguards(const std::string& directory, Gaps gaps);

}  // namespace naru::tools
