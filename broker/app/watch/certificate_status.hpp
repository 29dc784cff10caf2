// broker/app/watch/certificate_status.hpp
//
// Reports the validity of the certificates, CAs and CRLs that listeners and bridges use now.
//
// No IO. Any thread, once the node has started.
#pragma once

#include <string>
#include <vector>

#include "broker/app/access/listeners.hpp"
#include "broker/app/pipeline/bridges.hpp"
#include "broker/calls/node_facts.hpp"

namespace naru::broker {

struct CertificateStatus {
  std::vector<std::string> problems;  // Expired, or not valid yet.
  std::vector<std::string> warnings;  // About to expire, or a CRL is missing.
  std::vector<NodeFacts::Expiry> expiries;
};

CertificateStatus certificate_status(const Config& config,
                                     const std::vector<OpenListener>& listeners,
                                     const Bridges& bridges, WallMillis now);

}  // namespace naru::broker
