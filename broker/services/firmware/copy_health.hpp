// broker/services/firmware/copy_health.hpp
//
// CopyHealth is what a node's status says about the copies of firmware files. A value.
#pragma once

#include <string>
#include <vector>

namespace naru::broker {

struct CopyHealth {
  std::vector<std::string> problems, warnings;
};

}  // namespace naru::broker
