// tools/naru/demo/demo_scenes.hpp
//
// The scenes of `naru demo`. Each prints what it does, and fails unless the result is right.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include <string>

#include "tools/naru/demo/demo_site.hpp"

namespace naru::tools {

inline constexpr const char* demo_rental = "demo-rental";  // The car that leaves its zone.

Result<void> show_status(DemoSite& site);
Result<void> show_command(DemoSite& site);
// Creates an operator's token, uses it on the API's listener, and returns it.
Result<std::string> show_api(DemoSite& site);
Result<void> show_zone(DemoSite& site);

}  // namespace naru::tools
