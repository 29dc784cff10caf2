// broker/app/watch/spawned_answer.hpp
//
// Lets the housekeeper's thread run a coroutine on shard 0, and collect its result in a later
// round.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <future>
#include <optional>

namespace naru::broker {

// The result of a coroutine that throws is T{}.
template <class T>
std::future<T> spawn_answer(boost::asio::io_context& context, boost::asio::awaitable<T> work) {
  const auto answer = std::make_shared<std::promise<T>>();
  boost::asio::co_spawn(context, std::move(work), [answer](const std::exception_ptr&, T result) {
    answer->set_value(std::move(result));
  });
  return answer->get_future();
}

// The future is invalid after its result has been taken.
template <class T>
std::optional<T> take_if_ready(std::future<T>& answer) {
  if (!answer.valid() || answer.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return std::nullopt;
  return answer.get();
}

}  // namespace naru::broker
