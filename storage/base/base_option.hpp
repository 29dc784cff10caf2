// storage/base/base_option.hpp
//
// An option row for a group of options that several kinds of section share. No IO. Any thread.
#pragma once

#include <vector>

#include "storage/base/options.hpp"

namespace naru {

// Like option(), for a member of a base class of Target.
template <auto member, class Target>
OptionRow<Target> access_option(OptionSpec spec) {
  return {
      spec,
      [](Target& target, const OptionValue& value) { option_detail::store(target.*member, value); },
      [](const Target& target) {
        std::vector<OptionValue> values;
        option_detail::load(target.*member, values);
        return values;
      }};
}

}  // namespace naru
