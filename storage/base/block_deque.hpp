// storage/base/block_deque.hpp
//
// BlockDeque is a deque that allocates once for a chosen number of elements. std::deque allocates
// 512 bytes at a time, which for a large element means once for each.
#pragma once

#include <boost/container/deque.hpp>
#include <cstddef>

namespace naru {

template <class T, std::size_t elements_per_block>
using BlockDeque = boost::container::deque<
    T, void, boost::container::deque_options_t<boost::container::block_size<elements_per_block>>>;

}  // namespace naru
