// One space of a running node: transactions, reads, waits and watches.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rejoin/api/callback_traits.h"
#include "rejoin/api/receipt.h"
#include "rejoin/api/snapshot.h"
#include "rejoin/api/space_options.h"
#include "rejoin/api/space_status.h"
#include "rejoin/api/subscription.h"
#include "rejoin/api/transaction.h"

namespace rejoin {
struct MissingWrites;
}

namespace rejoin::node {

class SpaceHistory;
struct Committed;
struct Difference;
struct Erasure;
struct Feed;
struct HistoryQuery;
struct HistoryStart;
struct PastEvent;
struct Reason;

// The argument of a watch's callback. Read the new state with Space::read().
struct ChangeNotice {
  std::string space;
  std::vector<Path> paths;  // that changed; each is at, below or above the watched path
};

// The metadata of a commit, which the history keeps.
struct CommitOptions {
  std::string author = {};  // at most 256 bytes
  std::string note = {};    // at most 4096 bytes
};

// Identifies a write, so that it can be retried. It is the field `once` of the HTTP API.
struct IdempotencyKey {
  // 1 to 64 bytes: the ID of a request, or that of a client that makes one write at a time.
  std::string client = {};
  // Such a client increases it with each write. Only its latest write can be retried.
  std::int64_t number = 0;
};

// Space::rights_fetch(). Each call asks for rights if that is due, and returns nothing while they
// are on their way. Call it after each change of the space, and after this interval without one.
// A longer pause only delays the repetition of an unanswered request.
using RightsFetch = std::function<std::optional<Status>()>;
inline constexpr std::chrono::milliseconds rights_fetch_interval{50};

// A handle to one space of a node. It is cheap to copy, and all calls are thread-safe.
//
// It may outlive the node. Data in memory can then still be read, and writes and waits fail with
// `closed`. After the space is dropped or deleted, calls fail with `not_found`.
class Space {
 public:
  using CommitOptions = node::CommitOptions;

  const std::string& name() const { return name_; }

  // ---- Writing ----

  // Runs `write` in a transaction on the calling thread, and commits it atomically. The commit is
  // visible at once; wait on the receipt for durability. If `write` returns an error or throws,
  // nothing is written, and the error or exception is passed on.
  //
  // `write` holds the space's lock, so keep it short and do no I/O in it. Transactions on other
  // spaces run in parallel. A call to the same node from it aborts with a message.
  //
  // Returns `busy` while the disk or the memory limit holds up writes, `closed` if the node has
  // stopped, and `io` or `corrupt` if stored data cannot be loaded.
  Result<Receipt> transact(const std::function<Status(Transaction&)>& write);
  Result<Receipt> transact(CommitOptions options, const std::function<Status(Transaction&)>& write);

  // The same for a callback that returns nothing or a value. For a value of type T, the result is
  // a Result<ReceiptWith<T>>. If the callback returns a Result<T>, call `transact<T>(...)` to get
  // its value.
  template <class T = detail::Deduced, class Write>
  requires detail::ValueWriter<T, Write>
  auto transact(Write&& write) { return transact<T>(CommitOptions{}, std::forward<Write>(write)); }
  template <class T = detail::Deduced, class Write>
  requires detail::ValueWriter<T, Write>
  auto transact(CommitOptions options, Write&& write);

  // Commits as transact() does, unless this node has a commit with the same key. In that case it
  // does not call `write`, and returns that commit's receipt, with is_repeated() set. Keys are
  // replicated, and are kept for at least an hour. Two nodes that have not received each other's
  // commit both apply the write.
  //
  // Returns `expired` if the client has used a higher number since, and `invalid_argument` for a
  // client name of the wrong length.
  Result<Receipt> transact_once(const IdempotencyKey& key,
                                const std::function<Status(Transaction&)>& write,
                                const CommitOptions& options = {});

  // Commits as transact() does, and readers see the result at once. The disk, peers, watches and
  // waits may not get it until flush(), so that many small commits share that work.
  Result<Receipt> transact_buffered(const CommitOptions& options,
                                    const std::function<Status(Transaction&)>& write);
  // Passes on the buffered commits of all spaces of the node.
  void flush();

  // Writes initial data that any node may write at startup. Nodes that write the same defaults
  // have them once, and later changes and removals are not undone. `write` is called twice, on an
  // empty document, and must write the same each time (rejoin/crdt/defaults.h).
  Result<Receipt> write_defaults(const std::function<Status(Transaction&)>& write);

  // Removes a path of any size, in as many commits as it takes, and returns the receipt of the
  // last. Readers and peers see the steps. After an error, such as a `timeout`, call it again to
  // remove the rest. All ancestors must be maps.
  Result<Receipt> remove_in_steps(const Path& path, const CommitOptions& options,
                                  std::chrono::milliseconds timeout);

  // ---- Exclusive writes (docs/concepts/consistency.md) ----

  // Commits as transact() does, once this node owns the space. `write` therefore sees all earlier
  // exclusive writes of all nodes. If the owner is unreachable, `rule` decides; by default, that of
  // the space.
  Result<Receipt> transact_exclusive(const std::function<Status(Transaction&)>& write,
                                     const CommitOptions& options = {},
                                     std::optional<Exclusivity> rule = {});
  Exclusivity exclusivity() const;  // of this space, by NodeOptions::exclusive
  // Takes the space from an owner that is gone for good. Its exclusive writes that have not arrived
  // here can then be made a second time. `invalid_argument` if the owner is running.
  Status reclaim_ownership();

  // The building blocks for an event loop. The first is transact_buffered(), and tells `write`
  // whether it is exclusive. If not, request the ownership and try again.
  Result<Receipt> transact_as_owner(
      const CommitOptions& options,
      const std::function<Status(Transaction&, bool is_owner)>& write);
  // Calls `done` once, as async_wait() does: with `busy` if the owner is unreachable. Otherwise the
  // ownership stays here until the subscription is cancelled, which also flushes.
  Subscription request_ownership(std::function<void(Status)> done);
  void count_nonexclusive(std::size_t writes);  // for the metric of those that ran anyway

  // ---- Reading ----

  // Runs `look` on a consistent snapshot, on the calling thread. Reads run in parallel and block
  // this space's writes. Once the state exceeds the cache, reads take turns and load cells from
  // disk. A call to the same node from `look` aborts with a message, and an exception is passed on.
  //
  // Throws LoadError (rejoin/crdt/load_error.h), a std::runtime_error, if the space was removed or
  // stored data cannot be loaded. try_read() returns that error instead.
  void read(const std::function<void(const Document&)>& look) const;
  // The same for a callback that takes a `const Snapshot&` or returns a value, which read()
  // returns. The value must not be a view.
  template <detail::ValueReader Look>
  detail::ReadValue<Look> read(Look&& look) const;
  // Like read(), but returns a Result of the callback's value: `not_found` if the space was
  // removed, and `io`, `corrupt` or `limit_exceeded` if data cannot be loaded. If the callback
  // returns a Result, so does this.
  template <detail::Reader Look>
  typename detail::AsResult<detail::ReadValue<Look>>::type try_read(Look&& look) const;

  // Returns the data at `path` as JSON, on one line unless `indent` is at least 0. `not_found` if
  // nothing is there.
  Result<std::string> export_json(const Path& path = {}, int indent = -1) const;
  // Writes JSON text to `path` in one transaction. `malformed` if it does not parse, and
  // `invalid_argument` at the root of a space that has data: replace that with from_json().
  Result<Receipt> import_json(const Path& path, std::string_view json, CommitOptions options = {});

  SpaceStatus status() const;

  // ---- State larger than memory (docs/internals/larger-than-memory.md) ----

  // These first load the evicted cells at `paths` without the space's lock, so that the disk delays
  // no other caller. The callback may use other paths too. A path to a large map, such as
  // /sessions, does not load its children.
  void read(std::span<const Path> paths, const std::function<void(const Document&)>& look) const;
  Result<Receipt> transact(std::span<const Path> paths, const CommitOptions& options,
                           const std::function<Status(Transaction&)>& write);
  Status load(std::span<const Path> paths) const;
  bool try_load(std::span<const Path> paths) const;  // false if it would have to wait for the disk
  bool has_evicted() const;                          // false: there is nothing to load

  // ---- Waiting ----

  // Returns the token of the present state.
  CausalToken token() const;
  // Blocks until this node has all writes of the token. `timeout` lists the missing writes;
  // `invalid_argument` means that the token belongs to another space.
  Status wait_for(const CausalToken& token, std::chrono::milliseconds timeout) const;
  // The same for a coroutine, a future or a callback.
  AsyncWait when_reached(const CausalToken& token, std::chrono::milliseconds timeout) const;

  // Blocks until any condition holds. `timeout` reports the progress; `closed` if the node stops.
  Status wait(const WaitCondition& condition, std::chrono::milliseconds timeout) const;
  // The same without waiting.
  Status check(const WaitCondition& condition) const;
  // The same for a coroutine, a future or a callback.
  AsyncWait when(WaitCondition condition, std::chrono::milliseconds timeout) const;
  // The building block for an event loop; most programs should use when(). Calls `done` once: with
  // true when the condition holds, or with false when the node stops or the space is removed. That
  // can happen before this function returns.
  //
  // `done` runs on any thread and holds the node's lock. It may wake another thread and cancel
  // waits; any other call to the node aborts with a message. An exception from it is logged.
  Subscription async_wait(WaitCondition condition, std::function<void(bool holds)> done) const;

  // ---- Watching ----

  // Calls `on_change` after local or remote changes at, below or above `path`. Calls may be
  // merged, but every change is followed by one. A path that ends in a map, as Path::parse() gives
  // by default, matches an entry of any type with that name.
  //
  // The callback runs on a callback thread of the node, without any lock, and may make any call.
  // The watches of one space run one at a time; those of different spaces may run concurrently.
  // An exception is logged. The callback has the signal mask that the caller of watch() had, with
  // SIGPIPE blocked. It is destroyed when it is cancelled or the node stops.
  Subscription watch(const Path& path, std::function<void(const ChangeNotice&)> on_change);
  // The same for the result of Path::parse(), whose error it passes on.
  template <std::same_as<Result<Path>> Parsed>
  Result<Subscription> watch(const Parsed& path,
                             std::function<void(const ChangeNotice&)> on_change) {
    if (!path) return path.error();
    return watch(*path, std::move(on_change));
  }
  // The same for a path as text. Without a type in its last step, it matches any type. Returns
  // `invalid_argument` if the text is not a path.
  template <std::convertible_to<std::string_view> Text>
  Result<Subscription> watch(const Text& path, std::function<void(const ChangeNotice&)> on_change) {
    return watch_text(path, std::move(on_change));
  }

  // ---- Escrow rights of bounded counters (rejoin/crdt/types/bounded_counter.h) ----

  // A node answers members' requests for its rights by itself. After this call, and until it stops,
  // it also answers devices, and transfers only what it has beyond `keep`. A request stays open
  // while there is nothing to spare. After a restart, answers wait until all members have confirmed
  // this node's rights.
  //
  // Returns `wrong_type` unless the path names a bounded counter below maps, and
  // `invalid_argument` if `keep` is negative.
  Status answer_requests(const Path& counter, std::int64_t keep = 0);
  void stop_answering(const Path& counter);  // keeps all
  // Blocks until this node holds `amount` rights, as before a grant from a budget's pool. Fails
  // with `out_of_range` at once if the counter has less. That error is retryable if the rights are
  // only out of reach, or have not arrived in time.
  Status fetch_rights(const Path& counter, std::int64_t amount, std::chrono::milliseconds timeout);
  // The same for an event loop.
  RightsFetch rights_fetch(const Path& counter, std::int64_t amount,
                           std::chrono::milliseconds timeout);
  // Decrements `counter` by `amount`. If this node lacks the rights, it asks the replica that holds
  // the most, then the others in turn, and blocks until they arrive. Rights that arrive late or in
  // excess stay here. Threads that wait for one counter share a request.
  //
  // After a `timeout`, which lists who holds rights and who was asked, the request is withdrawn.
  // Other errors are those of transact(), decrement() and answer_requests().
  Result<Receipt> decrement_or_ask(const Path& counter, std::int64_t amount,
                                   std::chrono::milliseconds timeout, CommitOptions options = {});
  // The same, with the writes of `write` in the same commit. If it returns an error, nothing is
  // decremented. It runs as a callback of transact() does.
  Result<Receipt> decrement_or_ask(const Path& counter, std::int64_t amount,
                                   std::chrono::milliseconds timeout,
                                   const std::function<Status(Transaction&)>& write,
                                   CommitOptions options = {});

  // ---- History (docs/concepts/history.md) ----

  // Include rejoin/rejoin.h to use these. They cover the commits that are durable on this node, and
  // do not block writers. They return `invalid_argument` if the space keeps no history, `corrupt`
  // if the history is damaged, `not_found` for a version or event that is not here, and `expired`
  // for one before the kept window.

  // The same queries and several more, without any waiting (rejoin/node/space_history.h).
  Result<SpaceHistory> open_history() const;
  // Returns where the kept window begins, or nothing if the history is complete.
  Result<std::optional<HistoryStart>> history_start() const;

  // Returns the events that wrote at or below `path`, or removed something above it, newest first.
  // The cost is proportional to the result.
  Result<std::vector<PastEvent>> history(const Path& path, const HistoryQuery& query) const;
  Result<std::vector<PastEvent>> history(const Path& path) const;
  // Returns the events that produced the values at and below `path`, and what they overwrote.
  Result<std::vector<Reason>> why(const Path& path) const;
  // Returns a read-only document with `path` as it was at a version, such as a token's clock. The
  // cost is proportional to everything that was ever written there.
  Result<Document> at(const Clock& version, const Path& path = {}) const;
  // Returns the version of all writes until `time`, by their writers' clocks, together with their
  // causal dependencies.
  Result<Clock> version_until(HybridTime time) const;
  // Returns the version that the event's writer had when it made the event.
  Result<Clock> version_before(const Dot& event) const;
  // Returns the differences between two versions, by JSON pointers below `path`.
  Result<std::vector<Difference>> diff(const Clock& before, const Clock& after,
                                       const Path& path = {}) const;

  struct Revert;
  // Undoes an event with a new one, and keeps what others have written since
  // (rejoin/crdt/revert.h). Events can be undone in any order, and undoing an undo redoes the
  // original. The default note names the reverted event. Returns `not_found` if events are
  // missing, and the errors of transact().
  Result<Revert> revert(const Dot& event, CommitOptions options = {});
  // Undo and redo as in an editor, with a stack for each `options.author`, limited to the writes
  // at or below `path`. They return `not_found` if the stack is empty.
  Result<Revert> undo(CommitOptions options, const Path& path = {});
  Result<Revert> redo(CommitOptions options, const Path& path = {});

  struct Erase {
    Receipt receipt;  // of the request
    std::string id;
  };
  // Permanently erases the content and history at and below `path`, as far as this node knows
  // them, from the files of all members. Concurrent and later writes stay. erasures() reports the
  // progress. It does not need a history. The note is kept, so it should not quote the content.
  //
  // Returns `invalid_argument` for the root and unless all ancestors are maps, and the errors of
  // transact().
  Result<Erase> erase(const Path& path, CommitOptions options = {});
  // Returns all erasure requests of the space, oldest first.
  std::vector<Erasure> erasures() const;

  // Returns the durable events after `cursor`, in causal order and at least once. Start with an
  // empty cursor, and continue with that of the last step that you have processed, on any node
  // that keeps the history. Blocks for up to `timeout` if there are none. Returns at most `limit`
  // steps, or fewer if their events exceed 8 MiB.
  Result<Feed> feed(const Clock& cursor, std::size_t limit = 1000,
                    std::chrono::milliseconds timeout = std::chrono::milliseconds(0)) const;
  // Returns the writes within the window that are applied here, but whose events are missing.
  Result<std::vector<MissingWrites>> missing_history() const;
  // Returns the names of the nodes that have written to the space, by replica ID, as far as they
  // are known (docs/concepts/history.md, "Which node wrote").
  std::map<ReplicaId, std::string> writer_names() const;

 private:
  friend class Attachments;
  friend class NodeHandle;
  Space(RuntimePointer runtime, std::string name)
      : runtime_(std::move(runtime)), name_(std::move(name)) {}
  Receipt receipt_of(Committed committed) const;
  Status check_token(const CausalToken& token) const;
  Status read_or_fail(const std::function<void(const Document&)>& look) const;
  template <class Look>
  decltype(auto) show(Look& look, const Document& document) const;
  Result<Subscription> watch_text(std::string_view text,
                                  std::function<void(const ChangeNotice&)> on_change);

  RuntimePointer runtime_;
  std::string name_;
};

template <class T, class Write>
requires detail::ValueWriter<T, Write>
auto Space::transact(CommitOptions options, Write&& write) {
  using Returned =
      std::conditional_t<std::same_as<T, detail::Deduced>, detail::WriteValue<Write>, T>;
  if constexpr (std::is_void_v<Returned>) {
    return transact(std::move(options), [&](Transaction& transaction) {
      write(transaction);
      return Status();
    });
  } else {
    using Outcome = Result<ReceiptWith<Returned>>;
    std::optional<Result<Returned>> returned;
    Result<Receipt> receipt = transact(std::move(options), [&](Transaction& transaction) {
      return Status(returned.emplace(write(transaction)));
    });
    if (!receipt) return Outcome(std::move(receipt).error());
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): a commit has called the callback
    return Outcome(ReceiptWith<Returned>{*std::move(receipt), **std::move(returned)});
  }
}

template <class Look>
decltype(auto) Space::show(Look& look, const Document& document) const {
  if constexpr (std::invocable<Look&, const Document&>) {
    return std::invoke(look, document);
  } else {
    return std::invoke(look, Snapshot(name_, document));
  }
}

template <detail::ValueReader Look>
detail::ReadValue<Look> Space::read(Look&& look) const {
  if constexpr (std::is_void_v<detail::ReadValue<Look>>) {
    read([&](const Document& document) { show(look, document); });
  } else {
    std::optional<detail::ReadValue<Look>> value;
    read([&](const Document& document) { value.emplace(show(look, document)); });
    return *std::move(value);  // NOLINT(bugprone-unchecked-optional-access): or read() has thrown
  }
}

template <detail::Reader Look>
typename detail::AsResult<detail::ReadValue<Look>>::type Space::try_read(Look&& look) const {
  if constexpr (std::is_void_v<detail::ReadValue<Look>>) {
    return read_or_fail([&](const Document& document) { show(look, document); });
  } else {
    std::optional<typename detail::AsResult<detail::ReadValue<Look>>::type> value;
    Status outcome =
        read_or_fail([&](const Document& document) { value.emplace(show(look, document)); });
    if (!outcome) return std::move(outcome).error();
    return *std::move(value);  // NOLINT(bugprone-unchecked-optional-access): the read has set it
  }
}

}  // namespace rejoin::node
