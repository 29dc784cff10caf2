// broker/auth/claim_path.hpp
//
// Finds a JWT claim by its name or by a path such as "realm_access.roles".
//
// A pure function. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace naru::broker {

// Returns null if there is no such claim. A name can contain dots, as a URL does, so the longest
// name that the object has is taken at each level.
template <class JsonValue>
const JsonValue* find_claim(const JsonValue& object, std::string_view path) {
  if (!object.is_object()) return nullptr;
  for (std::size_t end = path.size(); end != 0 && end != path.npos;
       end = path.rfind('.', end - 1)) {
    const auto member = object.find(std::string{path.substr(0, end)});
    if (member == object.end()) continue;
    return end == path.size() ? &*member : find_claim(*member, path.substr(end + 1));
  }
  return nullptr;
}

}  // namespace naru::broker
