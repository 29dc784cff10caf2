// storage/base/fault_switch.hpp
//
// FaultSwitch holds the fault that a test has planted in a core, to prove that the checkers find
// it. The only constructor that plants one is defined in test/support/fault_switch.cpp. narud does
// not link that file, so its switches stay off: code that tried to set one would not link.
#pragma once

namespace naru {

// Fault is an enum whose zero value means no fault.
template <class Fault>
class FaultSwitch {
 public:
  FaultSwitch() = default;
  FaultSwitch(Fault fault);

  bool operator==(Fault fault) const { return fault_ == fault; }

 private:
  Fault fault_{};
};

}  // namespace naru
