// broker/dashboard/bundle.hpp
//
// The files of broker/dashboard/bundle. embed.cmake generates their definitions.
#pragma once

#include <string_view>

namespace naru::broker::bundle {

extern const std::string_view index_html, app_js, app_css, icon_svg, licenses_txt;

}  // namespace naru::broker::bundle
