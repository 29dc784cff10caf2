// test/sim/sim_gate.hpp
//
// SimGate is the authentication of a simulated node. It accepts every client, and counts each user
// name as authenticated.
#pragma once

#include "broker/auth/gate.hpp"

namespace naru::test {

class SimGate final : public broker::OpenGate {
 public:
  // See SimNodeOptions::acl.
  explicit SimGate(const std::string& acl) {
    if (acl.empty()) return;
    const std::string open =
        "pattern readwrite #\npattern readwrite $state/#\npattern readwrite $aws/#\n"
        "pattern readwrite $firmware/#\n";
    acl_ = std::make_shared<const broker::Acl>(broker::Acl::parse(open + acl, "acl").value());
  }

  broker::Admission admit(const broker::Applicant& applicant) const override {
    return {.verdict = broker::Admission::Verdict::admitted, .proof = applicant.user ? 1u : 0u};
  }
  std::shared_ptr<const broker::Acl> acl_of(broker::ListenerNumber) const override { return acl_; }

 private:
  std::shared_ptr<const broker::Acl> acl_;
};

}  // namespace naru::test
