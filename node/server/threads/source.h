// Reads and decodes the cells of one thread, within the caller's access rule and a work limit.
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/space.h"
#include "server/access/caller.h"
#include "server/threads/unreadable.h"

namespace rejoin::node::threads {

// The thread has a part outside the caller's rule. The message is its path.
struct OutsideRule : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Each read takes the space's lock only to copy a cell, so decoding delays no writer. The reads are
// therefore not one snapshot: a part that is removed meanwhile is missing. It blocks; use it on the
// thread pool.
class Source {
 public:
  // `caller` is null for the owner of the admin socket.
  Source(const Space& space, const Caller* caller, std::size_t value_bytes_max)
      : space_(space), caller_(caller), value_bytes_max_(value_bytes_max) {}

  bool may_read(const Path& path) const { return !caller_ || caller_->reaches(path); }

  // These throw OutsideRule. What does not exist is null or empty.
  Value cell(const Path& map, std::string_view name, Type type = Type::reg);
  std::vector<std::string> names(const Path& map, std::string_view prefix, std::size_t most);
  std::size_t size(const Path& list_or_log);
  Value element(const Path& list_or_log, std::size_t index);

  // These throw Unreadable.
  std::string contents(const Value& value);  // of a string or bytes, also if it is offloaded
  nlohmann::json parse_json(std::string_view text);
  nlohmann::json parse_msgpack(std::string_view bytes);
  nlohmann::json json_in(const Value& value) { return parse_json(contents(value)); }

  // The number of parts (scalars, arrays and objects) that one value may have.
  std::size_t parts_max() const { return value_bytes_max_ / part_bytes; }
  // The bytes that were read, and a fixed amount for each read and each decoded part.
  std::size_t work() const { return work_; }
  // Throws Unreadable once the thread has taken too much work.
  void charge(std::size_t bytes);

 private:
  static constexpr std::size_t part_bytes = 64;

  template <class Look>
  void read(const Path& path, const Look& look);
  void admit(std::uint64_t bytes);

  const Space& space_;
  const Caller* caller_;
  std::size_t value_bytes_max_;
  std::size_t work_ = 0;
};

}  // namespace rejoin::node::threads
