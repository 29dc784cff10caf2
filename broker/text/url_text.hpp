// broker/text/url_text.hpp
//
// Checks and shortens URLs from the configuration. No IO. Any thread. Spec: RFC 3986.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns the URL for a log line: without user, password, query and fragment, which can be secret.
// Returns "invalid URL" if the parts cannot be told apart.
Bytes url_without_secrets(BytesView url);

// Returns true if a browser can send exactly this as its Origin.
bool is_browser_origin(BytesView text);

}  // namespace naru::broker
