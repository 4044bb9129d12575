// Space, Receipt and Subscription: thin handles over the runtime.
#include "rejoin/node/space.h"

#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "base/whole_space.h"
#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "rejoin/crdt/excerpt.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/name_mark.h"

namespace rejoin::node {

// ---- Receipt ----

Clock Receipt::writes() const {
  if (dot_.sequence == 0) return token_.clock();
  Clock only;
  only.advance(dot_);
  return only;
}

// A moved-from receipt keeps its dot, and must not report that commit as safe.
bool Receipt::is_empty() const { return !runtime_ && dot_.sequence == 0; }

AsyncWait Receipt::when(WaitCondition condition, std::chrono::milliseconds timeout) const {
  if (is_empty()) return AsyncWait(Status());
  condition.clock = writes();
  return {runtime_, token_.space(), std::move(condition), timeout};
}

AsyncWait Receipt::when_durable(std::chrono::milliseconds timeout) const {
  return when({WaitCondition::Kind::durable}, timeout);
}

AsyncWait Receipt::when_on_peers(std::size_t count, std::chrono::milliseconds timeout) const {
  return when({.kind = WaitCondition::Kind::on_peers, .count = count}, timeout);
}

AsyncWait Receipt::when_on_peer(const std::string& peer, std::chrono::milliseconds timeout) const {
  return when({.kind = WaitCondition::Kind::on_peer, .peer = peer}, timeout);
}

Status Receipt::wait_until(WaitCondition condition, std::chrono::milliseconds timeout) const {
  if (is_empty()) return {};
  condition.clock = writes();
  return runtime_->wait(token_.space(), condition, timeout);
}

Status Receipt::wait_durable(std::chrono::milliseconds timeout) const {
  return wait_until({WaitCondition::Kind::durable}, timeout);
}

Status Receipt::wait_on_peers(std::size_t count, std::chrono::milliseconds timeout) const {
  return wait_until({.kind = WaitCondition::Kind::on_peers, .count = count}, timeout);
}

Status Receipt::wait_on_peer(const std::string& peer, std::chrono::milliseconds timeout) const {
  return wait_until({.kind = WaitCondition::Kind::on_peer, .peer = peer}, timeout);
}

// ---- Subscription ----

Subscription::Subscription(Subscription&& other) noexcept
    : cancel_(std::exchange(other.cancel_, nullptr)) {}

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this == &other) return *this;
  cancel();
  cancel_ = std::exchange(other.cancel_, nullptr);
  return *this;
}

Subscription::~Subscription() { cancel(); }

void Subscription::cancel() {
  if (cancel_) std::exchange(cancel_, nullptr)();
}

// ---- Snapshot ----

MapView Snapshot::root() const { return document_.root(); }

CausalToken Snapshot::token() const { return {space_, document_.clock()}; }

// ---- Space ----

// NOLINTBEGIN(performance-unnecessary-value-param): the signatures are released

Result<Receipt> Space::transact(const std::function<Status(Transaction&)>& write) {
  return transact(CommitOptions{}, write);
}

Result<Receipt> Space::transact(CommitOptions options,
                                const std::function<Status(Transaction&)>& write) {
  auto committed = runtime_->transact(name_, options.author, options.note, write);
  if (!committed) return committed.error();
  return receipt_of(*std::move(committed));
}

Result<Receipt> Space::transact_buffered(const CommitOptions& options,
                                         const std::function<Status(Transaction&)>& write) {
  auto committed =
      runtime_->transact(name_, options.author, options.note, write, Runtime::Publish::at_flush);
  if (!committed) return committed.error();
  return receipt_of(*std::move(committed));
}

void Space::flush() { runtime_->flush(); }

Result<Receipt> Space::write_defaults(const std::function<Status(Transaction&)>& write) {
  auto committed = runtime_->write_defaults(name_, write);
  if (!committed) return committed.error();
  return receipt_of(*std::move(committed));
}

Receipt Space::receipt_of(Committed committed) const {
  Receipt receipt;
  if (committed.event) receipt.dot_ = committed.event->id();
  receipt.token_ = CausalToken(name_, std::move(committed.clock));
  receipt.runtime_ = runtime_;
  return receipt;
}

void Space::read(const std::function<void(const Document&)>& look) const {
  if (Status read = runtime_->read(name_, look); !read) throw LoadError(read.error());
}

Status Space::read_or_fail(const std::function<void(const Document&)>& look) const {
  return runtime_->read(name_, look);
}

void Space::read(std::span<const Path> paths,
                 const std::function<void(const Document&)>& look) const {
  if (Status loaded = load(paths); !loaded) throw LoadError(loaded.error());
  read(look);
}

Result<Receipt> Space::transact(std::span<const Path> paths, const CommitOptions& options,
                                const std::function<Status(Transaction&)>& write) {
  if (Status loaded = load(paths); !loaded) return loaded.error();
  return transact(options, write);
}

Status Space::load(std::span<const Path> paths) const { return runtime_->load(name_, paths, true); }

bool Space::try_load(std::span<const Path> paths) const {
  return runtime_->load(name_, paths, false).ok();
}

bool Space::has_evicted() const { return runtime_->may_load(name_); }

CausalToken Space::token() const { return CausalToken(name_, runtime_->clock_of(name_)); }

Status Space::check_token(const CausalToken& token) const {
  if (token.space() == name_ || (token.space().empty() && token.clock().empty())) return {};
  return make_error(
      ErrorCode::invalid_argument,
      "the token belongs to space \"" + token.space() + "\"; wait for it in that space", name_);
}

Status Space::wait_for(const CausalToken& token, std::chrono::milliseconds timeout) const {
  REJOIN_TRY(check_token(token));
  return wait({.clock = token.clock()}, timeout);
}

AsyncWait Space::when_reached(const CausalToken& token, std::chrono::milliseconds timeout) const {
  if (Status own = check_token(token); !own) return AsyncWait(std::move(own));
  return when({.clock = token.clock()}, timeout);
}

AsyncWait Space::when(WaitCondition condition, std::chrono::milliseconds timeout) const {
  return {runtime_, name_, std::move(condition), timeout};
}

Status Space::wait(const WaitCondition& condition, std::chrono::milliseconds timeout) const {
  return runtime_->wait(name_, condition, timeout);
}

Status Space::check(const WaitCondition& condition) const {
  return runtime_->check(name_, condition);
}

Subscription Space::async_wait(WaitCondition condition, std::function<void(bool)> done) const {
  REJOIN_REQUIRE(done, "async_wait() requires a callback");
  return Subscription(runtime_->async_wait(name_, std::move(condition), std::move(done)));
}

Subscription Space::watch(const Path& path, std::function<void(const ChangeNotice&)> on_change) {
  return Subscription(runtime_->watch(name_, NamedPath::of_any_type(path), std::move(on_change)));
}

Result<Subscription> Space::watch_text(std::string_view text,
                                       std::function<void(const ChangeNotice&)> on_change) {
  auto path = NamedPath::parse(text);
  if (!path) return path.error();
  return Subscription(runtime_->watch(name_, *std::move(path), std::move(on_change)));
}

Result<Space::Erase> Space::erase(const Path& path, CommitOptions options) {
  auto erased = runtime_->erase(*this, path, options.author, options.note);
  if (!erased) return erased.error();
  return Erase{receipt_of(std::move(erased->committed)), std::move(erased->id)};
}

std::vector<Erasure> Space::erasures() const { return runtime_->erasures(name_); }

Result<std::string> Space::export_json(const Path& path, int indent) const {
  Result<Excerpt> subtree = make_error(ErrorCode::not_found, "not read");
  const Status loaded = runtime_->read(
      name_, [&](const Document& document) { subtree = Excerpt::of(document, path); });
  if (!loaded) return loaded.error();
  if (!subtree) return subtree.error();
  return json_text(subtree->to_json(), indent);
}

Result<Receipt> Space::import_json(const Path& path, std::string_view json, CommitOptions options) {
  const auto parsed = parse_json(json);
  if (!parsed) return parsed.error();
  return transact(std::move(options), [&](Transaction& transaction) -> Status {
    if (path.is_root())
      REJOIN_TRY(check_nothing_to_replace(transaction.root(), "call from_json() in a transaction"));
    return from_json(transaction, path, *parsed);
  });
}

Status Space::answer_requests(const Path& counter, std::int64_t keep) {
  return runtime_->answer_requests(name_, {counter, keep});
}

void Space::stop_answering(const Path& counter) { (void)answer_requests(counter, INT64_MAX); }

Status Space::fetch_rights(const Path& counter, std::int64_t amount,
                           std::chrono::milliseconds timeout) {
  return runtime_->fetch_rights(name_, counter, amount, timeout);
}

RightsFetch Space::rights_fetch(const Path& counter, std::int64_t amount,
                                std::chrono::milliseconds timeout) {
  return runtime_->rights_fetch(name_, counter, amount, timeout);
}

Result<Receipt> Space::decrement_or_ask(const Path& counter, std::int64_t amount,
                                        std::chrono::milliseconds timeout, CommitOptions options) {
  return decrement_or_ask(counter, amount, timeout, nullptr, std::move(options));
}

Result<Receipt> Space::decrement_or_ask(const Path& counter, std::int64_t amount,
                                        std::chrono::milliseconds timeout,
                                        const std::function<Status(Transaction&)>& write,
                                        CommitOptions options) {
  auto committed = runtime_->decrement_or_ask(name_, counter, amount, write, options.author,
                                              options.note, timeout);
  if (!committed) return committed.error();
  return receipt_of(*std::move(committed));
}

// NOLINTEND(performance-unnecessary-value-param)

std::map<ReplicaId, std::string> Space::writer_names() const {
  const SpaceStatus own = status();
  std::map<std::string, ReplicaId> nodes{{runtime_->options().name, own.replica}};
  for (const PeerStatus& peer : own.peers) nodes.emplace(peer.name, peer.replica);
  for (const MemberStatus& member : runtime_->core().ask(&Core::members)) {
    nodes.try_emplace(member.name);
  }
  Clock writers;
  read([&](const Document& document) { writers = document.clock_with_retired(); });
  std::map<ReplicaId, std::string> names;
  for (const auto& [writer, last] : writers) {
    std::set<std::string> fitting;
    for (const auto& [name, present] : nodes) {
      if (writer.is_kin_of(present)) {
        fitting = {name};
        break;
      }
      if (has_name_mark(writer, name)) fitting.insert(name);
    }
    if (fitting.size() == 1) names.emplace(writer, *fitting.begin());
  }
  return names;
}

SpaceStatus Space::status() const { return runtime_->status(name_); }

}  // namespace rejoin::node
