// broker/calls/wire_fields.hpp
//
// Names the members of a struct that nodes exchange as a JSON object:
//
//   struct Request {
//     Bytes kind, value;
//     NARU_WIRE_FIELDS(Request, kind, value)
//   };
//
// A member's name is its key on the wire, so it must not change. wire_json.hpp has the encoding.
#pragma once

#include <boost/describe/class.hpp>

#define NARU_WIRE_FIELDS(Type, ...) BOOST_DESCRIBE_CLASS(Type, (), (__VA_ARGS__), (), ())
