#include "attachments/fetcher.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t background_fetches_max = 4;
constexpr std::size_t active_fetches_max = 64;
constexpr int silences_max = 3;

}  // namespace

// ---- What to fetch ----

// If the last holder has lost its copy, any other node that has one lists itself.
bool Fetcher::is_wanted(const Reference& reference, const CatalogEntry& entry) const {
  const bool has_holder = entry.lists_other_than(holdings_.options().name);
  const bool keeps_it = !holdings_.rule().on_demand || entry.is_required;
  return keeps_it && has_holder && !entry.is_erased && !holdings_.has(reference);
}

// True if the entry cannot be read, so that it is tried again.
bool Fetcher::may_be_wanted(const Reference& reference) const {
  if (holdings_.has(reference)) return false;
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  return !entry || is_wanted(reference, *entry);
}

void Fetcher::update(const Reference& reference, const CatalogEntry& entry) {
  if (entry.is_erased) return cancel(reference);
  if (!is_wanted(reference, entry)) return dequeue(reference);
  stalled_.remove(reference);
  holders_.insert(entry.holders.begin(), entry.holders.end());
  if (!is_active(reference)) queued_.add(reference);
  retry_.reset(holdings_.now());
}

void Fetcher::dequeue(const Reference& reference) {
  queued_.remove(reference);
  stalled_.remove(reference);
}

void Fetcher::activate_queued() {
  for (std::size_t i = 0; i < entries_per_step && active_.size() < background_fetches_max; ++i) {
    const Result<std::optional<Reference>> next = queued_.take();
    if (!next) {
      queued_.move_to(stalled_);
      stalled_holders_ = holders_;
      return await_retry();
    }
    const std::optional<Reference>& reference = *next;
    if (!reference) return;
    if (!is_active(*reference) && may_be_wanted(*reference)) activate(*reference, hops_max);
  }
}

Fetcher::Fetch& Fetcher::activate(const Reference& reference, std::uint8_t hops) {
  Fetch& fetch =
      fetches_.try_emplace(reference, Fetch{{holdings_.files(), reference}}).first->second;
  dequeue(reference);
  if (active_.insert(reference).second) {
    fetch.hops = 0;
    fetch.has_failed = false;
    fetch.due = holdings_.now();
  }
  fetch.hops = std::max(fetch.hops, hops);
  return fetch;
}

Fetcher::Fetch* Fetcher::demand(const Reference& reference, std::uint8_t hops) {
  if (active_.size() >= active_fetches_max && !is_active(reference)) return nullptr;
  Fetch& fetch = activate(reference, hops);
  fetch.demanded_until = holdings_.now() + holdings_.options().peer_timeout;
  return &fetch;
}

// A peer waits only for a fetch with fewer hops, or one that is receiving. So no cycle of nodes
// waits for each other.
bool Fetcher::relay(const std::string& peer, const Reference& reference, const Message& request) {
  const std::uint8_t hops = request.hops;
  if (hops == 0 || hops > hops_max) return false;
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry || entry->is_erased || !entry->lists_other_than(holdings_.options().name))
    return false;
  Fetch* fetch = demand(reference, static_cast<std::uint8_t>(hops - 1));
  if (fetch == nullptr) return false;
  fetch->waiting.erase(peer);
  if (fetch->has_failed || (fetch->hops >= hops && !fetch->reaches_holder)) return false;
  fetch->waiting.emplace(peer, Message{{}, {}, request.kind, request.index, request.wanted});
  return true;
}

void Fetcher::cancel(const Reference& reference) {
  dequeue(reference);
  active_.erase(reference);
  fetches_.erase(reference);
}

void Fetcher::report(const Reference& reference, AttachmentStatus& status) const {
  const auto fetch = fetches_.find(reference);
  if (fetch == fetches_.end()) return;
  status.received = fetch->second.download.received();
  // A reader must not give up on an attempt that may still succeed.
  if (fetch->second.has_failed) status.problem = fetch->second.problem;
}

AttachmentProgress Fetcher::progress() const {
  if (holders_.empty() || !(is_busy() || wants_any())) return {};
  AttachmentProgress progress{true, {holders_.begin(), holders_.end()}};
  for (const auto& [reference, fetch] : fetches_) {
    if (fetch.problem && progress.problem.empty()) progress.problem = fetch.problem->message;
  }
  return progress;
}

// ---- Time ----

void Fetcher::tick() {
  retry_stalled();
  activate_queued();
  for (const Reference& reference : std::vector(active_.begin(), active_.end())) {
    Fetch& fetch = fetches_.at(reference);
    if (fetch.due <= holdings_.now()) run(reference, fetch);
  }
  if (stalled_.empty()) stalled_holders_.clear();
  if (!is_busy()) holders_ = stalled_holders_;
}

Micros Fetcher::deadline() const {
  if (!queued_.empty() && active_.size() < background_fetches_max) return Micros{0};
  Micros next = std::min(retry_.due(), look_at_);
  for (const Reference& reference : active_) next = std::min(next, fetches_.at(reference).due);
  return next;
}

void Fetcher::retry_stalled() {
  const Micros now = holdings_.now();
  if (look_at_ <= now) {
    std::vector<AttachmentPeer> peers;
    (void)holdings_.with_space(
        [&](Core& core, Now /*now*/) { peers = core.attachment_peers(holdings_.space()); });
    const bool has_new_member = std::ranges::any_of(peers, [&](const AttachmentPeer& peer) {
      return peer.may_write && std::ranges::find(peers_, peer) == peers_.end();
    });
    if (has_new_member) retry_.reset(now);
    peers_ = std::move(peers);
    look_at_ = now + holdings_.options().exchange_interval;
  }
  if (retry_.due() > now) return;
  retry_.stop();
  look_at_ = never;
  stalled_.move_to(queued_);
}

void Fetcher::await_retry() {
  retry_.start(holdings_.now());
  look_at_ = std::min(look_at_, holdings_.now());
}

// ---- One attempt ----

void Fetcher::run(const Reference& reference, Fetch& fetch) {
  if (fetch.is_resuming) fetch.is_resuming = fetch.download.resume();
  if (fetch.is_resuming) return;
  if (fetch.download.is_complete()) return finish(reference, fetch);
  if (fetch.source.empty() || ++fetch.silences > silences_max) {
    return try_next_source(reference, fetch);
  }
  fetch.patience = std::min<Micros>(2 * fetch.patience, holdings_.options().peer_timeout);
  request(reference, fetch, Message::Kind::retry, fetch.download.request_all());
}

void Fetcher::try_next_source(const Reference& reference, Fetch& fetch) {
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry || entry->is_erased) return end_attempt(reference, fetch);
  const bool is_counted = holdings_.copy_of(reference) != Holdings::Copy::none;
  const std::uint64_t bytes = holdings_.bytes() + (is_counted ? 0 : reference.size);
  for (const AttachmentPeer& peer : holdings_.sources(reference, *entry)) {
    if (!fetch.tried.insert(peer.name).second) continue;
    if (bytes > peer.bytes_max) {
      note_problem(reference, fetch,
                   make_error(ErrorCode::limit_exceeded,
                              "the space's attachments would exceed the space_bytes_max of the "
                              "device " +
                                  peer.name));
      continue;
    }
    fetch.source = peer.name;
    fetch.reaches_holder = entry->lists(peer.name);
    fetch.heard_at = holdings_.now();
    fetch.patience = holdings_.options().resend_after;
    fetch.silences = 0;
    // It reserves the room, so that concurrent fetches from a device cannot exceed its limit.
    if (Status reserved = peer.is_device ? holdings_.begin_partial(reference) : Status();
        !reserved) {
      note_problem(reference, fetch, reserved.error());
      break;
    }
    return request(reference, fetch, Message::Kind::retry, fetch.download.request_all());
  }
  end_attempt(reference, fetch);
}

void Fetcher::request(const Reference& reference, Fetch& fetch, Message::Kind kind,
                      std::uint32_t wanted) {
  fetch.due = holdings_.now() + fetch.patience;
  if (wanted == 0) return;
  holdings_.send(fetch.source, reference,
                 {.space = {},
                  .reference = {},
                  .kind = kind,
                  .index = fetch.download.next(),
                  .wanted = wanted,
                  .hops = fetch.reaches_holder ? std::uint8_t{0} : fetch.hops});
}

Fetcher::Requests Fetcher::receive(const std::string& peer, const Reference& reference,
                                   const Message& message) {
  if (!is_active(reference)) return {};
  Fetch& fetch = fetches_.at(reference);
  if (peer != fetch.source) return {};
  if (message.kind == Message::Kind::missing) {
    try_next_source(reference, fetch);
    return {};
  }
  fetch.silences = 0;
  if (message.kind != Message::Kind::chunk || !fetch.download.expects(message.index)) return {};
  if (!take_chunk(reference, fetch, message)) return {};
  Requests waiting = std::exchange(fetch.waiting, {});
  finish(reference, fetch);
  if (!holdings_.has(reference)) return {};
  return waiting;
}

// Returns whether the download is complete.
bool Fetcher::take_chunk(const Reference& reference, Fetch& fetch, const Message& message) {
  Status taken = holdings_.begin_partial(reference);
  if (taken) taken = fetch.download.take(message.index, message.bytes);
  if (!taken) {
    Error& problem = taken.error();
    const bool is_of_source = problem.code == ErrorCode::corrupt;
    if (is_of_source) problem.message = fetch.source + " sent damaged content: " + problem.message;
    note_problem(reference, fetch, problem);
    is_of_source ? try_next_source(reference, fetch) : end_attempt(reference, fetch);
    return false;
  }
  if (fetch.download.is_complete()) return true;
  const Micros now = holdings_.now();
  const CoreOptions& options = holdings_.options();
  fetch.patience = std::max<Micros>(
      options.resend_after,
      std::min<Micros>(2 * (now - std::exchange(fetch.heard_at, now)), options.peer_timeout));
  fetch.has_failed = false;
  retry_.reset(now);
  request(reference, fetch, Message::Kind::request, fetch.download.request_more());
  return false;
}

void Fetcher::finish(const Reference& reference, Fetch& fetch) {
  const std::string name = partial_name(reference);
  Status stored = holdings_.files().sync(name);
  if (stored) stored = holdings_.adopt(reference, name);
  if (holdings_.has(reference)) return cancel(reference);
  note_problem(reference, fetch, stored.error());
  // After a failed sync the file may hold anything.
  const std::optional<Error> problem = fetch.problem;
  const Micros demanded_until = fetch.demanded_until;
  (void)holdings_.remove(reference);
  fetches_.erase(reference);
  Fetch& again = activate(reference, hops_max);
  again.problem = problem;
  again.demanded_until = demanded_until;
  end_attempt(reference, again);
}

// Whether a fetch can be remembered after it has failed.
bool Fetcher::has_room() const {
  return fetches_.size() - active_.size() < holdings_.limits().working_set;
}

// A problem that cannot be remembered is not logged, because each retry would log it again.
void Fetcher::note_problem(const Reference& reference, Fetch& fetch, Error problem) {
  if (has_room() && (!fetch.problem || fetch.problem->code != problem.code)) {
    holdings_.host().log({log_warn, "attachment_waits",
                          "cannot fetch " + describe(reference) + ": " + problem.to_string(),
                          holdings_.space()});
  }
  fetch.problem = std::move(problem);
}

void Fetcher::end_attempt(const Reference& reference, Fetch& fetch) {
  const Micros now = holdings_.now();
  fetch.source.clear();
  fetch.tried.clear();
  fetch.waiting.clear();
  fetch.has_failed = true;
  fetch.due = now + holdings_.options().resend_after;
  if (fetch.due < fetch.demanded_until) return;
  if (!has_room() || (fetch.download.next() == 0 && !fetch.problem)) fetches_.erase(reference);
  active_.erase(reference);
  if (!may_be_wanted(reference)) return;
  stalled_.add(reference);
  const CatalogEntry entry = holdings_.entry(reference).value_or(CatalogEntry());
  stalled_holders_.insert(entry.holders.begin(), entry.holders.end());
  await_retry();
}

}  // namespace rejoin::node::attachments
