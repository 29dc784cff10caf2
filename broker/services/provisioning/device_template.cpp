// broker/services/provisioning/device_template.cpp
#include "broker/services/provisioning/device_template.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/net/http/json_fields.hpp"
#include "broker/services/provisioning/device_identity.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t template_bytes_max = 16'384, template_rules_max = 64;

// `value_of` returns null for a parameter that is missing.
template <class ValueOf>
Result<Bytes> fill_name(BytesView pattern, ValueOf value_of) {
  Bytes name;
  for (std::size_t start = pattern.find("${"); start != BytesView::npos;
       start = pattern.find("${")) {
    const std::size_t end = pattern.find('}', start);
    if (end == BytesView::npos) break;
    const BytesView parameter = pattern.substr(start + 2, end - start - 2);
    const Bytes* const value = value_of(parameter);
    if (value == nullptr || value->empty()) {
      return Error{Errc::invalid, "the template needs the parameter '" + Bytes{parameter} + "'"};
    }
    name.append(pattern.substr(0, start)).append(*value);
    pattern.remove_prefix(end + 1);
  }
  name.append(pattern);
  if (const auto checked = check_ca_name(name); !checked) return checked.error();
  return name;
}

bool has_only_strings(const Json& values) {
  return std::all_of(values.begin(), values.end(),
                     [](const Json& each) { return each.is_string(); });
}

}  // namespace

Result<Bytes> DeviceTemplate::name_for(const TextValues& parameters) const {
  return fill_name(device_name, [&](BytesView parameter) {
    const auto found = parameters.find(parameter);
    return found == parameters.end() ? nullptr : &found->second;
  });
}

Result<DeviceTemplate> parse_template(const Bytes& name, BytesView json) {
  if (json.size() > template_bytes_max)
    return Error{Errc::invalid, "a template can have at most 16 KiB"};
  JsonFields fields{json, "acl device_name lifetime_s configuration",
                    R"({"acl":["write cars/%u/#"]})"};
  DeviceTemplate made;
  made.device_name = fields.text("device_name").value_or(made.device_name);
  const Bytes sample = "x";
  fields.require(made.device_name.find("${") != Bytes::npos &&
                     fill_name(made.device_name, [&](BytesView) { return &sample; }),
                 "device_name must be a valid name with a parameter, such as car-${SerialNumber}");
  if (const auto seconds = fields.number("lifetime_s", 1, certificate_lifetime_max.count())) {
    made.lifetime = Seconds{*seconds};
  }
  const Json* const rules = fields.find("acl");
  fields.require(rules != nullptr && rules->is_array() && rules->size() <= template_rules_max &&
                     has_only_strings(*rules),
                 R"(acl must be a list of at most 64 patterns, such as "write cars/%u/#")");
  const Json* const values = fields.find("configuration");
  fields.require(values == nullptr || (values->is_object() && has_only_strings(*values)),
                 "configuration must be an object of strings");
  if (const auto& error = fields.error()) return *error;
  if (values != nullptr) {
    for (const auto& [key, value] : values->items()) made.configuration[key] = value.get<Bytes>();
  }
  Bytes lines;
  for (const Json& each : *rules) {
    const auto& rule = each.get_ref<const Bytes&>();
    if (std::ranges::any_of(rule, [](unsigned char byte) { return byte < ' '; })) {
      return Error{Errc::invalid, "a pattern in acl must not contain a control character"};
    }
    lines.append("pattern ").append(rule).push_back('\n');
  }
  auto acl = Acl::parse(lines, "template " + name);
  if (!acl) return acl.error();
  made.acl = std::make_shared<const Acl>(std::move(*acl));
  return made;
}

}  // namespace naru::broker
