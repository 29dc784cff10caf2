// broker/text/saved_text.hpp
//
// Converts text, as editors and spreadsheets save it, into the form that the parsers expect.
//
// No IO. Any thread. Linear in the size of the text.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns the text with LF line endings and without byte order marks. UTF-16 with a mark becomes
// UTF-8; other bytes pass unchanged. Fails for UTF-32, and for UTF-16 that is damaged or unmarked.
Result<Bytes> decode_saved_text(BytesView saved);

// Returns the text in lower case, in any script. Invalid UTF-8 is returned unchanged.
Bytes fold_case(BytesView text);

}  // namespace naru::broker
