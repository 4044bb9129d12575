#include "nodes/node_paths.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "cells/effect.h"
#include "rejoin/crdt/limits.h"
#include "values/utf8.h"

namespace rejoin {

namespace {

// How many bytes two names have in common at their beginning, in whole code points.
std::size_t common_name(std::string_view a, std::string_view b) {
  std::size_t n = 0;
  while (n < a.size() && n < b.size() && a[n] == b[n]) ++n;
  while (n > 0 && n < b.size() && is_utf8_continuation(b[n])) --n;
  return n;
}

// `encode_key` writes the key of the step at a depth, while `previous` is still the path before.
template <class EncodeKey>
void encode_steps(const NodeTree& tree, NodeIndex index, std::vector<NodeIndex>& previous,
                  Writer& out, EncodeKey encode_key) {
  NodeIndex chain[limits::path_depth_max];
  const std::size_t depth = tree.depth_of(index);
  for (std::size_t i = depth; i-- > 0; index = tree.node(index).parent) chain[i] = index;
  std::size_t shared = 0;
  while (shared < depth && shared < previous.size() && previous[shared] == chain[shared]) ++shared;
  out.varint(shared);
  out.varint(depth - shared);
  for (std::size_t i = shared; i < depth; ++i) {
    out.u8(static_cast<std::uint8_t>(tree.node(chain[i]).type));
    encode_key(i, tree.node(chain[i]).key);
  }
  previous.assign(chain, chain + depth);
}

}  // namespace

[[gnu::flatten]] void encode_node_path(const NodeTree& tree, NodeIndex index, std::vector<NodeIndex>& previous,
                      Writer& out) {
  encode_steps(tree, index, previous, out, [&](std::size_t, const Value& key) { key.encode(out); });
}

void encode_delta_path(const NodeTree& tree, NodeIndex index, std::vector<NodeIndex>& previous,
                       Writer& out) {
  encode_steps(tree, index, previous, out, [&](std::size_t i, const Value& key) {
    std::size_t common = 0;
    if (i < previous.size() && key.is_string() && tree.node(previous[i]).key.is_string()) {
      common = common_name(tree.node(previous[i]).key.as_string(), key.as_string());
    }
    out.varint(common);
    (common == 0 ? key : Value(key.as_string().substr(common))).encode(out);
  });
}

std::string stored_key(const NodeTree& tree, NodeIndex index) {
  std::string key;
  Writer out(key);
  NodeIndex chain[limits::path_depth_max];
  const std::size_t depth = tree.depth_of(index);
  for (std::size_t i = depth; i-- > 0; index = tree.node(index).parent) chain[i] = index;
  for (std::size_t i = 0; i < depth; ++i) {
    out.u8(static_cast<std::uint8_t>(tree.node(chain[i]).type));
    tree.node(chain[i]).key.encode(out);
  }
  return key;
}

void sort_for_paths(const NodeTree& tree, std::vector<NodeIndex>& nodes) {
  constexpr std::size_t by_name_max = 100'000;
  const bool by_name = nodes.size() <= by_name_max;
  std::sort(nodes.begin(), nodes.end(), [&](NodeIndex a, NodeIndex b) {
    const Node& left = tree.node(a);
    const Node& right = tree.node(b);
    if (left.parent != right.parent) return left.parent < right.parent;
    if (!by_name) return a < b;
    const auto order = left.key <=> right.key;
    return order == 0 ? a < b : order < 0;
  });
}

bool path_less(const NodeTree& tree, NodeIndex a, NodeIndex b) {
  std::size_t depth_a = tree.depth_of(a), depth_b = tree.depth_of(b);
  const bool is_shorter = depth_a < depth_b;
  for (; depth_a > depth_b; --depth_a) a = tree.node(a).parent;
  for (; depth_b > depth_a; --depth_b) b = tree.node(b).parent;
  if (a == b) return is_shorter;
  while (tree.node(a).parent != tree.node(b).parent) {
    a = tree.node(a).parent;
    b = tree.node(b).parent;
  }
  const auto order = tree.node(a).key <=> tree.node(b).key;
  return order == 0 ? tree.node(a).type < tree.node(b).type : order < 0;
}

bool decode_stored_key(std::string_view key, std::vector<Step>& steps) {
  Reader in(key);
  while (in.ok() && !in.at_end()) {
    steps.push_back(decode_step(in, steps.empty() ? Type::map : steps.back().type));
    if (steps.size() > limits::path_depth_max) return false;
  }
  return in.ok();
}

}  // namespace rejoin
