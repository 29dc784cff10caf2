// storage/base/lazy.hpp
//
// Lazy holds a value that most owners never change from its default. It takes one pointer until
// edit() is called. Reading never allocates.
//
// No IO. A value, used on one thread. Its owner bounds it.
#pragma once

#include <memory>

namespace naru {

template <class T>
class Lazy {
 public:
  Lazy() = default;
  Lazy(const Lazy& other) : value_(other.value_ ? std::make_unique<T>(*other.value_) : nullptr) {}
  Lazy(Lazy&&) noexcept = default;
  Lazy& operator=(const Lazy& other) {
    if (this != &other) *this = Lazy{other};
    return *this;
  }
  Lazy& operator=(Lazy&&) noexcept = default;
  ~Lazy() = default;

  bool is_allocated() const { return value_ != nullptr; }
  // The result is valid until the next edit() or reset().
  const T& operator*() const { return value_ ? *value_ : default_value; }
  const T* operator->() const { return &**this; }
  T& edit() {
    if (!value_) value_ = std::make_unique<T>();
    return *value_;
  }
  // Frees the value, which then reads as the default again.
  void reset() { value_.reset(); }

 private:
  static inline const T default_value{};

  std::unique_ptr<T> value_;
};

}  // namespace naru
