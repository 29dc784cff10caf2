// storage/base/snapshot_map.hpp
//
// SnapshotMap is an ordered map whose copies share their entries. A copy takes constant time, and a
// change or a lookup takes logarithmic time. A writer can therefore publish a copy after each
// change, and a reader can find what has changed since its own copy without visiting the rest.
//
// It is a persistent weight-balanced tree, with the parameters (3, 2) of Hirai and Yamamoto,
// "Balancing weight-balanced trees". A change copies the path to its entry.
//
// No IO. A value: different copies may be used and changed on different threads.
#pragma once

#include <initializer_list>
#include <memory>
#include <utility>
#include <vector>

namespace naru {

template <class Key, class Value>
class SnapshotMap {
 public:
  using Entry = std::pair<Key, Value>;

  // Valid until the map changes. A step takes logarithmic time.
  struct Iterator {
    const SnapshotMap* map = nullptr;
    std::size_t index = 0;

    const Entry& operator*() const { return map->entry_at(index); }
    const Entry* operator->() const { return &**this; }
    void operator++() { ++index; }
    bool operator==(const Iterator&) const = default;
  };

  SnapshotMap() = default;
  SnapshotMap(std::initializer_list<Entry> entries) {
    for (const Entry& each : entries) put(each.first, each.second);
  }

  std::size_t size() const { return size_of(root_); }
  bool empty() const { return !root_; }
  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, size()}; }

  // Returns null if there is no such key. The value lives as long as any copy has it.
  const Value* find(const auto& key) const {
    for (const Node* node = root_.get(); node != nullptr;) {
      if (key == node->entry->first) return &node->entry->second;
      node = (key < node->entry->first ? node->left : node->right).get();
    }
    return nullptr;
  }
  bool contains(const auto& key) const { return find(key) != nullptr; }

  Iterator lower_bound(const auto& key) const {
    std::size_t index = 0;
    for (const Node* node = root_.get(); node != nullptr;) {
      const bool is_before = node->entry->first < key;
      if (is_before) index += size_of(node->left) + 1;
      node = (is_before ? node->right : node->left).get();
    }
    return {this, index};
  }

  // REQUIRES: index < size().
  const Entry& entry_at(std::size_t index) const {
    const Node* node = root_.get();
    while (index != size_of(node->left)) {
      const bool is_right = index > size_of(node->left);
      if (is_right) index -= size_of(node->left) + 1;
      node = (is_right ? node->right : node->left).get();
    }
    return *node->entry;
  }

  // Adds the entry, or replaces its value.
  void put(Key key, Value value) {
    root_ = with(root_, std::make_shared<const Entry>(std::move(key), std::move(value)));
  }
  void erase(const auto& key) {
    if (contains(key)) root_ = without(root_, key);
  }

  // Calls visit(key, value), in the order of keys, for each entry that differs from `earlier`.
  // `value` is null if the entry is erased. Skips the subtrees that the two maps share.
  template <class Visitor>
  void each_change_since(const SnapshotMap& earlier, const Visitor& visit) const {
    Scan before{earlier.root_}, after{root_};
    while (!before.is_over() || !after.is_over()) {
      const Node *const old_tree = before.subtree(), *const new_tree = after.subtree();
      if (old_tree != nullptr && old_tree == new_tree) {
        before.skip();
        after.skip();
      } else if (old_tree != nullptr && (new_tree == nullptr || old_tree->size >= new_tree->size)) {
        before.descend();
      } else if (new_tree != nullptr) {
        after.descend();
      } else {
        compare_entries(before, after, visit);
      }
    }
  }

 private:
  struct Node;
  using Tree = std::shared_ptr<const Node>;
  using EntryRef = std::shared_ptr<const Entry>;
  struct Node {
    Tree left;
    EntryRef entry;
    Tree right;
    std::size_t size = 0;
  };

  // The rest of a scan in the order of keys. Its next step is a whole subtree or a single entry.
  class Scan {
   public:
    explicit Scan(const Tree& root) { push(root); }
    bool is_over() const { return steps_.empty(); }
    // Each returns null if the next step is of the other kind, or if there is none.
    const Node* subtree() const { return is_over() ? nullptr : steps_.back().first; }
    const Entry* entry() const { return is_over() ? nullptr : steps_.back().second; }
    void skip() { steps_.pop_back(); }
    void descend() {
      const Node* const node = subtree();
      skip();
      push(node->right);
      steps_.emplace_back(nullptr, node->entry.get());
      push(node->left);
    }

   private:
    void push(const Tree& tree) {
      if (tree) steps_.emplace_back(tree.get(), nullptr);
    }

    std::vector<std::pair<const Node*, const Entry*>> steps_;
  };

  template <class Visitor>
  static void compare_entries(Scan& before, Scan& after, const Visitor& visit) {
    const Entry *const was = before.entry(), *const is = after.entry();
    if (is == nullptr || (was != nullptr && was->first < is->first)) {
      visit(was->first, static_cast<const Value*>(nullptr));
      return before.skip();
    }
    const bool is_kept = was != nullptr && was->first == is->first;
    if (!is_kept || (was != is && was->second != is->second)) visit(is->first, &is->second);
    if (is_kept) before.skip();
    after.skip();
  }

  static std::size_t size_of(const Tree& tree) { return tree ? tree->size : 0; }
  static std::size_t weight_of(const Tree& tree) { return size_of(tree) + 1; }

  static Tree join(const Tree& left, const EntryRef& entry, const Tree& right) {
    return std::make_shared<const Node>(Node{left, entry, right, weight_of(left) + size_of(right)});
  }

  // Like join(), for subtrees that were balanced before one of them gained or lost an entry.
  static Tree balance(const Tree& left, const EntryRef& entry, const Tree& right) {
    if (weight_of(right) > 3 * weight_of(left)) {
      const Tree& inner = right->left;
      if (weight_of(inner) < 2 * weight_of(right->right))
        return join(join(left, entry, inner), right->entry, right->right);
      return join(join(left, entry, inner->left), inner->entry,
                  join(inner->right, right->entry, right->right));
    }
    if (weight_of(left) > 3 * weight_of(right)) {
      const Tree& inner = left->right;
      if (weight_of(inner) < 2 * weight_of(left->left))
        return join(left->left, left->entry, join(inner, entry, right));
      return join(join(left->left, left->entry, inner->left), inner->entry,
                  join(inner->right, entry, right));
    }
    return join(left, entry, right);
  }

  static Tree with(const Tree& tree, const EntryRef& entry) {
    if (!tree) return join(nullptr, entry, nullptr);
    if (entry->first == tree->entry->first) return join(tree->left, entry, tree->right);
    if (entry->first < tree->entry->first)
      return balance(with(tree->left, entry), tree->entry, tree->right);
    return balance(tree->left, tree->entry, with(tree->right, entry));
  }

  // REQUIRES: the tree has the key.
  static Tree without(const Tree& tree, const auto& key) {
    if (key < tree->entry->first)
      return balance(without(tree->left, key), tree->entry, tree->right);
    if (tree->entry->first < key)
      return balance(tree->left, tree->entry, without(tree->right, key));
    if (!tree->right) return tree->left;
    const Node* next = tree->right.get();
    while (next->left) next = next->left.get();
    return balance(tree->left, next->entry, without(tree->right, next->entry->first));
  }

  Tree root_;
};

}  // namespace naru
