// Who belongs here although this node may not hear it now.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Every node that was ever heard, and when last: also before this process began, where there is a
// directory to keep it in, and also those that are nobody's peers by configuration but dialled in.
// One stays until it is forgotten on purpose, or until there are too many. Not thread-safe. Times
// are those of the wall clock, in milliseconds.
class KnownPeers {
 public:
  explicit KnownPeers(const std::string& directory, std::chrono::milliseconds sync_every = {});

  void up(const std::string& peer, std::uint64_t now);
  void down(const std::string& peer, std::uint64_t now);
  // Others say that they hear it no more, whether or not this node ever did.
  void missed(const std::string& peer, std::uint64_t now);
  bool forget(const std::string& peer);  // false: it was not known
  // When it was last heard; nothing: never.
  std::optional<std::uint64_t> heard_at(const std::string& peer, std::uint64_t now) const;
  std::map<std::string, std::uint64_t> heard_at(std::uint64_t now) const;

  // What is to be kept now, for save(); nothing when that is not due.
  std::optional<std::string> take_changes(std::uint64_t now, bool is_last);
  static Status save(const std::string& directory, const std::string& text);

 private:
  struct Peer {
    std::uint64_t heard_at = 0;
    bool is_up = false;  // heard at any time since
  };
  void make_room();

  // A node that is killed is wrong by no more about when the others were last heard.
  std::uint64_t save_interval_ms_;
  std::map<std::string, Peer> peers_;
  bool names_changed_ = false;  // is kept at once
  bool times_changed_ = false;  // is kept with the next ones
  std::uint64_t saved_at_ = 0;
};

}  // namespace rejoin::node
