// broker/calls/wire_json.hpp
//
// The JSON of a struct with NARU_WIRE_FIELDS. An empty std::optional member is left out. Any other
// member is required, and unknown keys are ignored, so a release can add only optional members.
// Elsewhere an empty optional is null, and a duration is its count.
//
// Pure functions. Any thread.
#pragma once

#include <boost/describe/members.hpp>
#include <boost/mp11/algorithm.hpp>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>

#include "broker/calls/wire_fields.hpp"
#include "broker/net/http/json_text.hpp"

template <class T>
  requires(!std::same_as<T, naru::broker::Json>)  // Or a Json would convert to it in two ways.
struct nlohmann::adl_serializer<std::optional<T>> {
  static void to_json(naru::broker::Json& json, const std::optional<T>& value) {
    if (value) json = *value;
  }
  static void from_json(const naru::broker::Json& json, std::optional<T>& value) {
    if (!json.is_null()) value = json.get<T>();
  }
};

template <class Rep, class Period>
struct nlohmann::adl_serializer<std::chrono::duration<Rep, Period>> {
  using Duration = std::chrono::duration<Rep, Period>;
  static void to_json(naru::broker::Json& json, Duration value) { json = value.count(); }
  static void from_json(const naru::broker::Json& json, Duration& value) {
    value = Duration{json.get<Rep>()};
  }
};

template <class T>
  requires boost::describe::has_describe_members<T>::value
struct nlohmann::adl_serializer<T> {
  using Members = boost::describe::describe_members<T, boost::describe::mod_public>;
  template <class Member>
  static constexpr bool is_optional = requires(Member member) { member.has_value(); };

  static void to_json(naru::broker::Json& json, const T& value) {
    json = naru::broker::Json::object();
    boost::mp11::mp_for_each<Members>([&](auto field) {
      const auto& member = value.*field.pointer;
      if constexpr (is_optional<decltype(member)>) {
        if (!member) return;
      }
      json[field.name] = member;
    });
  }
  static void from_json(const naru::broker::Json& json, T& value) {
    boost::mp11::mp_for_each<Members>([&](auto field) {
      auto& member = value.*field.pointer;
      if (is_optional<decltype(member)> && !json.contains(field.name)) return;
      member = json.at(field.name).template get<std::remove_cvref_t<decltype(member)>>();
    });
  }
};

namespace naru::broker {

// Returns nothing if the text is not JSON, or lacks a member, or has one of another type.
template <class T>
std::optional<T> decode_wire(BytesView text) {
  const std::optional<Json> json = parse_json(text);
  try {
    return json ? std::optional<T>{json->get<T>()} : std::nullopt;
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

}  // namespace naru::broker
