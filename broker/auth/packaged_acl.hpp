// broker/auth/packaged_acl.hpp
//
// The rules of deploy/container/acl, by which the broker recognizes the ACL file that Naru ships.
#pragma once

#include <string_view>

namespace naru::broker {

inline constexpr std::string_view packaged_acl_rules =
    "pattern readwrite vehicles/%u/#\n"
    "pattern readwrite $state/%u/#\n"
    "pattern readwrite $firmware/%u/#\n"
    "pattern write $gateway/%u/#\n"
    "pattern readwrite $aws/things/%u/#\n"
    "pattern readwrite $aws/commands/things/%u/#\n";

}  // namespace naru::broker
