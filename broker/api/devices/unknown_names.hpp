// broker/api/devices/unknown_names.hpp
//
// Finds the fields and tags that a condition names and no device has. Such a name is null on every
// device, so a misspelt `stauts != 'rented'` selects the whole fleet. So does `status != 'Rented'`,
// and therefore it also finds the values that a condition excludes and no device has.
//
// Each is identified by its place: the condition's paths come first, then its tags, then those
// values, then the types that it compares fields with. The search asks one lane after another, and
// ends as soon as each was seen on some device.
#pragma once

#include <set>

#include "broker/calls/call.hpp"
#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/rules/expression.hpp"

namespace naru::broker {

// Returns one sentence for each name that no device matching `pattern` has, or that could not be
// checked. Each begins with `subject`, such as "where". A fleet without devices causes none.
// A coroutine on shard 0.
// REQUIRES: `condition` is empty or valid.
awaitable<std::vector<Bytes>> warn_of_unknown_names(Control* control, Bytes subject,
                                                    Bytes condition, Bytes pattern);

// It shares its op with SelectDevices, and differs by the presence of `find_names`. Release
// 2790be1f ignores that field, so its reply has no `names`.
struct FindNames {
  static constexpr BytesView op = "select";
  struct Request {
    Bytes pattern, condition;
    bool find_names = true;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, pattern, condition, find_names, lanes)
  };
  struct Reply {
    std::vector<std::size_t> names;   // The places that some device has.
    std::optional<bool> has_devices;  // Present only if it is true.
    NARU_WIRE_FIELDS(Reply, names, has_devices)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
