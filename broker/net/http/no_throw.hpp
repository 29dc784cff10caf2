// broker/net/http/no_throw.hpp
//
// The completion token with which co_await returns {error, result...} instead of throwing.
#pragma once

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace naru::broker {

inline constexpr auto no_throw = boost::asio::as_tuple(boost::asio::use_awaitable);

}  // namespace naru::broker
