// One space of a running node: transactions, reads, waits, watches and history.
#pragma once

#include <chrono>
#include <concepts>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/revert.h"
#include "rejoin/crdt/transaction.h"
#include "rejoin/node/core.h"
#include "rejoin/node/history.h"

namespace rejoin::node {

class Runtime;
class SpaceHistory;

// Proof of what a client has read or written: a clock of one space. Carry it to another node and
// wait there, to read your writes and never go back in time.
class CausalToken {
 public:
  CausalToken() = default;
  CausalToken(std::string space, Clock clock)
      : space_(std::move(space)), clock_(std::move(clock)) {}
  const std::string& space() const { return space_; }
  const Clock& clock() const { return clock_; }
  void join(const CausalToken& other) { clock_.join(other.clock_); }  // of one space (asserted)
  std::string to_string() const;                                      // printable, URL-safe
  static Result<CausalToken> parse(std::string_view text);

 private:
  std::string space_;
  Clock clock_;
};

// A state of a space that one can wait for.
struct WaitCondition {
  enum class Kind : std::uint8_t {
    applied,         // this node has applied all writes in `clock`
    durable,         // they are durable on this node
    on_peers,        // they are durable on `count` peers
    on_peer,         // they are durable on `peer`
    durable_beyond,  // some write that is not in `clock` is durable on this node
  };
  Kind kind = Kind::applied;
  Clock clock = {};
  std::size_t count = 0;
  std::string peer = {};
};

// What has become of one commit. A value; may outlive the node (waits then fail with `closed`).
// Thread-safe.
class Receipt {
 public:
  Receipt() = default;  // as of an empty transaction
  // The commit's name and its causal token.
  const Dot& dot() const { return dot_; }
  const CausalToken& token() const { return token_; }
  // The clock for a WaitCondition on this commit, as the waits below use it.
  Clock writes() const;

  // Each waits until it holds of the commit; where nothing was written (what it would have written
  // was there already), of all that the transaction saw. `timeout` says how far it got ("durable
  // here and on 1 of 2 peers: virginia; silent: tokyo"), and why the disk refuses if it does;
  // `closed` when the node stopped.
  Status wait_durable(std::chrono::milliseconds timeout) const;
  Status wait_on_peers(std::size_t count,
                       std::chrono::milliseconds timeout) const;  // durable there
  Status wait_on_peer(const std::string& peer, std::chrono::milliseconds timeout) const;

 private:
  friend class Space;
  Status wait_until(WaitCondition condition, std::chrono::milliseconds timeout) const;

  Dot dot_;  // sequence 0: nothing was written
  CausalToken token_;
  std::shared_ptr<Runtime> runtime_;
};

// Stops the watching when destroyed. When cancel() or the destructor returns, the callback is not
// running and will not be called again (from within the callback: not called again). One thread at
// a time.
class Subscription {
 public:
  Subscription() = default;
  Subscription(Subscription&&) noexcept;
  Subscription& operator=(Subscription&&) noexcept;
  ~Subscription();
  void cancel();

 private:
  friend class Space;
  explicit Subscription(std::function<void()> cancel) : cancel_(std::move(cancel)) {}
  std::function<void()> cancel_;
};

// What a watcher hears: the space changed somewhere at or below these paths, by local or remote
// writes. Read the new state with Space::read.
struct ChangeNotice {
  std::string space;
  std::vector<Path> paths;  // only those at, below or above the watched path
};

// What a commit says of itself, for the history: by whom it is, and why.
struct CommitOptions {
  std::string author = {};
  std::string note = {};
};

// One space of a running node. A cheap handle; all calls are thread-safe. It may outlive the node:
// what was read last can still be read, and everything else fails with `closed`. After the space
// is dropped or deleted, calls fail with `not_found`.
class Space {
 public:
  const std::string& name() const { return name_; }

  // Runs `write` in a transaction and commits it as one event. When `write` returns an error
  // nothing happened and the error comes back; the same with an exception that it throws. `write`
  // runs under the node's lock: no I/O in it, and no call to this node (asserted). `busy` when the
  // disk has not kept up for long: try again later.
  using CommitOptions = node::CommitOptions;
  Result<Receipt> transact(const std::function<Status(Transaction&)>& write);
  Result<Receipt> transact(CommitOptions options, const std::function<Status(Transaction&)>& write);

  // Commits as transact() does, and readers see the result at once. The disk, peers, watches and
  // waits may not get it until flush(), so that many small commits share that work.
  Result<Receipt> transact_buffered(const CommitOptions& options,
                                    const std::function<Status(Transaction&)>& write);
  void flush();  // of all spaces of the node

  // Writes what every node is to find there, whichever of them comes first: nodes that write the
  // same before they have met have it once, and what was changed or removed of it since does not
  // come back when a node writes it again. What somebody has set stays. `write` is called on an
  // empty document, and must write the same each time (rejoin/crdt/defaults.h).
  Result<Receipt> write_defaults(const std::function<Status(Transaction&)>& write);

  // Runs `look` on a consistent snapshot: whole transactions only, and nothing changes meanwhile.
  // Views must not leave it. Readers run beside each other and keep writers waiting; no call to
  // this node from within (asserted). Once the state exceeds the cache, readers take turns, and
  // views load cells from disk. If that fails they throw LoadError (rejoin/crdt/paging.h), which
  // read() passes on and transact() returns as an error.
  void read(const std::function<void(const Document&)>& look) const;

  // ---- State larger than memory (docs/internals/larger-than-memory.md) ----

  // These first load the evicted cells at `paths` without the node's lock, so that the disk delays
  // no other caller. The callback may use other paths too. A path to a large map, such as
  // /sessions, does not load its children.
  void read(std::span<const Path> paths, const std::function<void(const Document&)>& look) const;
  Result<Receipt> transact(std::span<const Path> paths, const CommitOptions& options,
                           const std::function<Status(Transaction&)>& write);
  Status load(std::span<const Path> paths) const;
  bool try_load(std::span<const Path> paths) const;  // false if it would have to wait for the disk
  bool has_evicted() const;                          // false: there is nothing to load

  // Removes a path of any size, in as many commits as it takes, and returns the receipt of the
  // last. Readers and peers see the steps. After an error, such as a `timeout`, call it again to
  // remove the rest. All ancestors must be maps.
  Result<Receipt> remove_in_steps(const Path& path, const CommitOptions& options,
                                  std::chrono::milliseconds timeout);

  // The token of what this node shows now.
  CausalToken token() const;
  // Waits until this node shows everything in the token. `timeout` says how many writes of whom are
  // missing; `invalid_argument` for a token of another space.
  Status wait_for(const CausalToken& token, std::chrono::milliseconds timeout) const;

  // Waits for any condition. `timeout` says how far the node has come; `closed` if it stops.
  Status wait(const WaitCondition& condition, std::chrono::milliseconds timeout) const;
  // The same without waiting.
  Status check(const WaitCondition& condition) const;
  // Waits without a thread: calls `done` once, with true when the condition holds or with false
  // when the node stops. That can happen before this function returns. `done` runs under the node's
  // lock, so it must only hand the result to another thread.
  [[nodiscard]] Subscription async_wait(WaitCondition condition,
                                        std::function<void(bool holds)> done) const;

  // Calls `on_change` on the node's notification thread after changes at, below or above `path`.
  // Calls may be merged; none is lost: the last state is always followed by a call. What the
  // callback throws is logged.
  Subscription watch(const Path& path, std::function<void(const ChangeNotice&)> on_change);
  // The same of a path as text. Without a type in its last step it is whatever is, or comes to be,
  // under the name. `invalid_argument` where it is no path.
  template <std::convertible_to<std::string_view> Text>
  Result<Subscription> watch(const Text& path, std::function<void(const ChangeNotice&)> on_change) {
    return watch_text(path, std::move(on_change));
  }

  Result<std::string> export_json(const Path& path = {}, int indent = -1) const;
  Result<Receipt> import_json(const Path& path, std::string_view json, CommitOptions options = {});

  // ---- Rights of bounded counters (rejoin/crdt/types/bounded_counter.h) ----
  // From now on, until this node stops, it answers requests for its rights of this counter, those
  // that were made before as well: it transfers what was asked for, or what it has beyond `keep`,
  // and takes the request away. A request that comes while there is nothing to spare stays open,
  // and is answered when there is. Called again: with another `keep`. `wrong_type` unless
  // `counter` is the path of a bounded counter below maps, `invalid_argument` when `keep` is
  // negative. After a start nothing is answered until all members have confirmed that the node may
  // go on under its replica id: under a new one it would hold no rights.
  Status answer_requests(const Path& counter, std::int64_t keep = 0);
  void stop_answering(const Path& counter);
  // Decrements by `amount`. Where rights are lacking it asks the replica that seems to hold the
  // most, and waits; when no answer comes for a while, another one, and so on. What comes later
  // than the deadline, or beyond what was asked for, stays here. Waits, like the answers above, for
  // the members to confirm the replica id first.
  //
  // `timeout` says how many rights are here, who holds more and who was asked last; the request is
  // taken back then. Other errors as those of transact(), decrement() and answer_requests(). Any
  // number of threads may wait at one counter; they share one request. Not from a transaction or
  // read (asserted).
  Result<Receipt> decrement_or_ask(const Path& counter, std::int64_t amount,
                                   std::chrono::milliseconds timeout, CommitOptions options = {});
  // The same, and what `write` writes in one commit: what is paid for happens if, and only if, it
  // is paid. An error that it returns is given back, and nothing is paid.
  Result<Receipt> decrement_or_ask(const Path& counter, std::int64_t amount,
                                   std::chrono::milliseconds timeout,
                                   const std::function<Status(Transaction&)>& write,
                                   CommitOptions options = {});

  // ---- Looking back (SpaceConfig::history; docs/concepts/history.md) ----
  // What is durable here is known; a commit is, once its receipt's wait_durable() has returned.
  // `invalid_argument` where the space keeps no history, `corrupt` where it is damaged, `not_found`
  // for versions and events that are not known here: it says what is missing, and of whom.
  // `expired` for those before the window that is kept: it says when that begins. None of these
  // calls keeps writers waiting.

  // The same queries and several more, without any waiting (rejoin/node/space_history.h).
  Result<SpaceHistory> open_history() const;
  // Where the history begins; nothing: with the space.
  Result<std::optional<HistoryStart>> history_start() const;

  // The events that wrote at `path`, below it, or removed something above it; newest first, as far
  // back as the history reaches. Costs in proportion to what it returns.
  Result<std::vector<PastEvent>> history(const Path& path, const HistoryQuery& query = {}) const;
  // Which events stand behind what is read at `path` and below, and what they overwrote. Empty
  // where nothing is there.
  Result<std::vector<Reason>> why(const Path& path) const;
  // How `path`, and what is below it, stood at a version: a clock, as a CausalToken has one. The
  // document is for reading. Costs in proportion to what was ever written there.
  Result<Document> at(const Clock& version, const Path& path = {}) const;
  // The version of all that was written until then, by the writers' clocks, and of what its writers
  // had seen: that is there even where a clock was ahead.
  Result<Clock> version_until(HybridTime time) const;
  // The version that the writer of this event had before it when it made it: what it knew.
  Result<Clock> version_before(const Dot& event) const;
  // What reads differently at two versions, by JSON pointers below `path`.
  Result<std::vector<Difference>> diff(const Clock& before, const Clock& after,
                                       const Path& path = {}) const;
  // Undoes an event by another one, which keeps what others wrote since (rejoin/crdt/revert.h):
  // `reverted` says of what that is so. Events can be undone in any order. Where the event undid
  // another, that one is done again. Others' writes are known as far as they are durable here;
  // what comes later is concurrent. Without a note it says which event it reverts. `not_found` also
  // where events are missing; other errors as those of transact().
  struct Revert {
    Receipt receipt;
    Reverted reverted;
    Dot event;  // which was undone, or done again
  };
  Result<Revert> revert(const Dot& event, CommitOptions options = {});
  // Undo and redo as in an editor, with a stack for each author: the last thing that
  // `options.author` wrote at `path` or below and that is not undone; and what was undone last,
  // unless the author has written there since. `not_found` where there is nothing of that kind.
  Result<Revert> undo(CommitOptions options, const Path& path = {});
  Result<Revert> redo(CommitOptions options, const Path& path = {});
  // Destroys at every member what stands and ever stood at `path` and below it, as far as it is
  // known here: the state, the history, and what the files have of both (docs/concepts/history.md,
  // "Destroying content"). Every member does so when it hears of it, and says when it is done:
  // erasures(). What others write there concurrently, or anybody later, stays. The receipt is that
  // of the request. Needs no history, here or elsewhere; `id` names the request.
  //
  // `invalid_argument` for the root and for what is no child of maps; other errors as those of
  // transact(). `options.note` is kept: it should not repeat what is to go.
  struct Erase {
    Receipt receipt;
    std::string id;
  };
  Result<Erase> erase(const Path& path, CommitOptions options = {});
  // All requests that were ever made in this space, the newest last.
  std::vector<Erasure> erasures() const;
  // What is durable here and beyond `cursor`: at first an empty one, later that of the last step
  // that was dealt with, wherever it was kept meanwhile. At least once, in causal order; the order
  // of what is concurrent may differ from node to node, and a cursor may be taken to another one
  // that keeps the space's history. Waits until there is something, at most for `timeout`: no steps
  // then. Gives at most `limit` steps, and fewer where their events take more than 8 MiB.
  Result<Feed> feed(const Clock& cursor, std::size_t limit = 1000,
                    std::chrono::milliseconds timeout = std::chrono::milliseconds(0)) const;
  // Of which writes the events are not here, although what they did is, and they have not left the
  // window either.
  Result<std::vector<MissingWrites>> missing_history() const;

  // The names of the nodes that have written to the space, by replica ID, as far as they are known
  // (docs/concepts/history.md, "Which node wrote").
  std::map<ReplicaId, std::string> writer_names() const;

  SpaceStatus status() const;

 private:
  friend class Attachments;
  friend class NodeHandle;
  Receipt receipt_of(Committed committed) const;
  Result<Subscription> watch_text(std::string_view path,
                                  std::function<void(const ChangeNotice&)> on_change);
  Space(std::shared_ptr<Runtime> runtime, std::string name)
      : runtime_(std::move(runtime)), name_(std::move(name)) {}
  std::shared_ptr<Runtime> runtime_;
  std::string name_;
};

}  // namespace rejoin::node
