// broker/api/devices/device_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_devices(Call call);
Answer list_unknown_names(Call call);
Answer list_positions(Call call);
Answer get_device(Call call);
Answer get_state(Call call);
Answer patch_state(Call call);
Answer delete_state(Call call);
Answer get_tags(Call call);
Answer change_tags(Call call);
Answer import_tags(Call call);
Answer get_shadow(Call call);
Answer update_shadow(Call call);
Answer delete_shadow(Call call);
Answer list_shadows(Call call);

}  // namespace naru::broker
