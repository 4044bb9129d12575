// One request while it runs, and the state that its connection keeps between requests.
#pragma once

#include <memory>
#include <optional>

#include "base/disk_waits.h"
#include "server/requests/fields.h"
#include "server/requests/reply.h"
#include "server/state/held_replies.h"
#include "server/state/server_state.h"
#include "server/state/watch.h"

namespace rejoin::node {

inline constexpr std::chrono::milliseconds default_timeout{10'000};

struct ClientSession {
  ServerState& server;
  Connection& connection;
  HeldReplies& held;
  std::shared_ptr<const Caller> caller = {};  // null for the owner of the admin socket
  std::optional<CausalToken> after = {};      // is waited for before a request on its space runs
  std::function<bool()> has_ended = {};       // a further reason to stop waiting

  // Of the last request.
  Objection objection = {};
  std::optional<UnsyncedWrites> unsynced = {};  // the transport must hold its reply for these
  bool only_reads = false;                      // so a graceful stop need not let it wait
  bool is_large = false;
  bool was_huge = false;  // its memory is worth returning to the system

  std::unique_ptr<Watch> watch = {};  // its lines follow the response
  std::unique_ptr<HeldFiles> held_files = {};

  bool is_limited_to_paths() const { return caller && !caller->reaches_all_paths(); }
  bool is_abandoned() const { return connection.is_closed() || (has_ended && has_ended()); }
  bool is_cut_short() const { return only_reads && server.is_draining(); }
  // These hold no thread, and end early if the session is abandoned.
  Task<Status> wait(const Space& space, const WaitCondition& condition, Deadline deadline) const;
  Task<> sleep_until(Deadline deadline) const;
  Task<Status> run_slow_job(Deadline deadline, SlowJobs::Work work) const {
    return server.slow_jobs().run(
        connection, [this] { return is_abandoned(); }, deadline, std::move(work));
  }
  // Runs a read or transaction on the event loop. If it is large, or turns out to need the disk, it
  // runs on the pool, so it must be able to start over.
  template <class Work>
  Task<std::invoke_result_t<Work>> use_space(Work work) const {
    if (!is_large) {
      const NoDiskWaits no_waits;
      try {
        auto result = work();
        if (!NoDiskWaits::has_refused()) return result;
      } catch (...) {
        if (!NoDiskWaits::has_refused()) throw;
      }
    }
    return connection.on_pool(std::move(work));
  }
  // Throws `busy` while a peer fills the space. A local client only waits.
  Task<> require_filled(const std::string& space) const;
};

struct Request {
  ClientSession& session;
  const Fields& fields;
  Deadline deadline;  // from "timeout_ms"
  std::optional<Space> open_space = {};
  std::optional<Reply::Commit> commit = {};  // set by RequestedCommit
  std::optional<UnsyncedWrites> unsynced = {};

  NodeHandle& node() const { return session.server.node(); }
  // The space that the request names.
  Space& space() { return open_space.value(); }  // NOLINT(bugprone-unchecked-optional-access)
  std::string token_of(Clock clock) {
    return CausalToken(space().name(), std::move(clock)).to_string();
  }
  // The token in a field, which must be of this space.
  CausalToken token_in(const char* key);
  Task<> wait_for_after();  // the field of that name, if it is given
  // For a command that writes and has no field "wait".
  void succeed_when_durable(const Space& written);
  std::size_t limit() const;
  // The field "path". Without a type in its last step, it is what is there now, or a map.
  Path place();
};

using Response = Task<nlohmann::json>;

// Released Python clients recognize a node that goes away by `closed` and "the node stop".
inline constexpr const char* stopping_message = "the node stopped taking requests; use another one";

nlohmann::json clock_json(const Clock& clock);

}  // namespace rejoin::node
