#include "redis/commands/key_cursors.h"

#include <algorithm>
#include <random>

#include "rejoin/crdt/hash.h"

namespace rejoin::node::redis {
namespace {

// Some clients keep a cursor in a double, which has 53 bits.
constexpr unsigned name_hash_bits = 37;
constexpr std::uint64_t window_number_max = 0xFFFF;
constexpr std::uint64_t name_hash_mask = (std::uint64_t{1} << name_hash_bits) - 1;
constexpr std::size_t windows_max = 1024;
constexpr std::size_t window_bytes_max = 8U << 20;  // of all windows together

std::size_t memory_of(const KeyCursors::Window& window) {
  std::size_t bytes = window.prefix.size();
  for (const std::string& name : window.page.names) bytes += sizeof(std::string) + name.size();
  return bytes;
}

}  // namespace

KeyCursors::KeyCursors() : last_number_(std::random_device()()) {}

KeyCursors::Position KeyCursors::add(KeyPage page, std::string_view prefix) {
  while (windows_.size() >= windows_max || bytes_ > window_bytes_max) {
    bytes_ -= memory_of(windows_.front());
    windows_.pop_front();
  }
  last_number_ = last_number_ % window_number_max + 1;
  windows_.push_back({std::move(page), std::string(prefix), last_number_});
  bytes_ += memory_of(windows_.back());
  return {&windows_.back(), 0};
}

std::optional<KeyCursors::Position> KeyCursors::find(std::uint64_t cursor,
                                                     std::string_view prefix) const {
  const auto window = std::ranges::find(windows_, cursor >> name_hash_bits, &Window::number);
  if (window == windows_.end() || window->prefix != prefix) return std::nullopt;
  const auto& [names, next] = window->page;
  const auto is_meant = [&](const std::string& name) { return points_to(cursor, name); };
  const auto found = std::ranges::find_if(names, is_meant);
  if (found == names.end() && !(next && is_meant(*next))) return std::nullopt;
  return Position{&*window, static_cast<std::size_t>(found - names.begin())};
}

std::uint64_t KeyCursors::cursor_at(Position position) {
  const auto& [names, next] = position.window->page;
  const std::optional<std::string> name =
      position.index < names.size() ? names[position.index] : next;
  if (!name) return 0;
  return position.window->number << name_hash_bits | (hash_bytes(*name).low & name_hash_mask);
}

bool KeyCursors::points_to(std::uint64_t cursor, std::string_view name) {
  return ((hash_bytes(name).low ^ cursor) & name_hash_mask) == 0;
}

}  // namespace rejoin::node::redis
