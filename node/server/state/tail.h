// The position of a watch in a log or text that it reports by appends.
#pragma once

#include <cstdint>
#include <deque>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/named_path.h"
#include "rejoin/crdt/document.h"

namespace rejoin::node {

// The client keeps its first `keep` elements, or all if `keep` is empty, and appends `content`.
struct Appended {
  std::optional<std::size_t> keep;
  std::variant<std::string, std::vector<Value>> content;
  std::string position;

  std::size_t bytes() const;  // of its JSON, roughly
  nlohmann::json to_json() const;
};

// A position is the length of the content that a client has, and a digest of that content. It
// refers to no replica and no history, so every node can check it against its own state, and any
// edit, removal or concurrent insertion before it is detected.
class Tail {
 public:
  // Throws RequestError unless the path names a log or text, and the position is well-formed.
  Tail(const NamedPath& path, std::string_view position);

  std::string position() const { return reported_.back().to_string(); }
  // Whether the client has more elements than the document.
  bool is_ahead_of(const Document& document) const;
  // Returns what brings the client up to date, if anything. Appending to a log costs O(new
  // entries); all other changes cost O(content).
  std::optional<Appended> advance(const Document& document);

 private:
  struct Position {
    std::size_t length = 0;  // in entries or code points
    std::uint64_t digest = 0;

    std::string to_string() const;
    friend bool operator==(const Position&, const Position&) = default;
  };

  std::optional<Appended> advance_text(const TextView& text);
  std::optional<Appended> advance_log(const LogView& log);
  std::optional<std::vector<Value>> appended_since_last_look(const LogView& log) const;
  template <class DigestOf>
  std::optional<std::size_t> rewind(std::size_t length, const DigestOf& digest_of);
  std::optional<Appended> report(Position end, Appended appended);

  Path parent_;
  std::string name_;
  bool is_log_;
  // The last positions, each a prefix of the next; never empty. After a change in the middle, the
  // watch resends from the last one that still matches.
  std::deque<Position> reported_;
  std::optional<Clock> last_look_;  // of a log: the version that the last position describes
};

}  // namespace rejoin::node
