// The state of the command `watch`.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/named_path.h"
#include "rejoin/node/space.h"
#include "server/io/connection.h"
#include "server/state/reported_state.h"
#include "server/state/tail.h"

namespace rejoin::node {

// How long a resumed watch waits for writes that its client has seen on another node. They may be
// lost with that node, which must not shut the client out.
inline constexpr std::chrono::seconds catch_up_within{2};

// Collects what changes at or below a path, and wakes the connection. It notes only where, so what
// waits for a slow reader is bounded.
class Watch {
 public:
  // With `hides_neighbours`, a write next to the path produces no line (see ReportedState).
  Watch(Connection& connection, Space space, NamedPath path, bool values, bool hides_neighbours);
  // Reports what is appended to a log or text after the position of `tail`.
  Watch(Connection& connection, Space space, NamedPath path, Tail tail);

  const Space& space() const { return space_; }
  const Tail* tail() const { return tail_ ? &*tail_ : nullptr; }
  // A tail could not be read. The stream must end, or its client would miss a change.
  bool has_failed() const { return has_failed_; }
  bool has_changes() const { return has_changes_; }
  // One line for each thing that has changed since the last call, as it is now. May be empty.
  Task<std::string> take_lines();
  void tell_all();  // as if everything that is watched had changed

 private:
  struct Changes {
    std::set<Path> paths;
    bool all = false;        // whatever the watched path names
    bool is_forced = false;  // report it even if it is unchanged
  };
  void note(const ChangeNotice& notice);
  Task<std::string> take_appended(Tail& tail);

  Connection& connection_;
  Space space_;
  const NamedPath path_;
  const bool values_;
  std::optional<ReportedState> reported_;
  std::optional<Tail> tail_;
  bool has_failed_ = false;
  std::mutex mutex_;
  Changes changes_;  // filled on the notification thread
  std::atomic<bool> has_changes_ = false;
  Subscription subscription_;  // last, so that it ends first
};

}  // namespace rejoin::node
