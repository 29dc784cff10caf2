// broker/rules/text_fault.hpp
//
// TextFault is what is wrong with a text that an operator has written, and where in it.
//
// Sans-IO; a value.
#pragma once

#include <cstddef>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct TextFault {
  std::size_t at = 0;  // From 0.
  Bytes text;
};

}  // namespace naru::broker
