// tools/naru/store/store_repair.hpp
//
// Makes a damaged store usable again, without the rows that cannot be read.
//
// File IO, on the store of a stopped broker.
#pragma once

#include <string>
#include <vector>

#include "tools/naru/store/readable_rows.hpp"

namespace naru::tools {

struct StoreRepair {
  std::vector<ReadableRows::Gap> gaps;
  std::string old_store{};  // Where the damaged store is kept, unless it is empty.
};

// Unless `is_confirmed` is set, it only finds the gaps. A replica needs `is_last_copy`.
Result<StoreRepair> repair_store(const std::string& data, bool is_confirmed, bool is_last_copy);

}  // namespace naru::tools
