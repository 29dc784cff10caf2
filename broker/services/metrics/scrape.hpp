// broker/services/metrics/scrape.hpp
//
// gather_scrape() asks all shards, lanes and the store for what they have counted.
//
// Edge: a coroutine on shard 0. Bounded as LaneTally is.
#pragma once

#include "broker/calls/control.hpp"
#include "broker/services/metrics/metrics.hpp"

namespace naru::broker {

awaitable<Scrape> gather_scrape(Control* control);
// Fills in only the counters and the gauges that shards keep, so it scans no lane.
awaitable<Scrape> scrape_shards(Control* control);

}  // namespace naru::broker
