// broker/session/publish/released_reports.hpp
//
// Prepares the appends to `$state` for a cluster without feature::report_evidence, whose lanes may
// be led by an earlier release.
//
// A pure function. Any thread.
#pragma once

#include <vector>

#include "broker/session/hop/hops_to_lane.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {

// Rewrites the heads of the reports for `version`. Below feature::rule_options, each sample of a
// batch becomes an append of its own.
void rewrite_reports(std::vector<hop::StreamAppend>& appends, FormatVersion version);

}  // namespace naru::broker
