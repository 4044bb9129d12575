#include "attachments/space_sync.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rejoin::node::attachments {

SpaceSync::SpaceSync(Host& host, const CoreOptions& options, const std::string& space,
                     AttachmentRule rule, Limits limits)
    : holdings_(host, options, space, std::move(rule), limits) {
  holdings_.on_change = [this](const Reference& reference) {
    outdated_.add(reference);
    disclaimed_.erase(reference);
    is_listed_again_ = false;
  };
  outdated_.add_catalog();
  schedule_ = load_schedule(holdings_.files());
}

// ---- The catalog ----

void SpaceSync::changed(const Path& path) {
  if (path.depth() < 2) {
    outdated_.add_catalog();
  } else if (const auto reference = parse_file_name(path.steps()[1].key.contents())) {
    outdated_.add(*reference);
  }
}

bool SpaceSync::is_following() const {
  return !outdated_.empty() || (!unshared_ && !other_unshared_.empty());
}

Status SpaceSync::follow_catalog() {
  if (outdated_.empty()) return find_unshared();
  // It is checked apart from `outdated_`, whose walk does not return entries that were removed.
  if (const std::optional<Reference> known = unshared_) {
    REJOIN_TRY_ASSIGN(const CatalogEntry entry, holdings_.entry(*known));
    if (!is_unshared(*known, entry)) unshared_.reset();
  }
  for (const Reference& known : std::vector(required_.begin(), required_.end())) {  // likewise
    REJOIN_TRY_ASSIGN(const CatalogEntry entry, holdings_.entry(known));
    note_required(known, entry);
  }
  for (std::size_t i = 0; i < entries_per_step; ++i) {
    REJOIN_TRY_ASSIGN(const std::optional<Reference> reference, outdated_.take());
    if (!reference) break;
    if (Status followed = follow_entry(*reference); !followed) {
      outdated_.add(*reference);
      return followed;
    }
  }
  cache_.changed();
  return find_unshared();
}

Status SpaceSync::follow_entry(const Reference& reference) {
  REJOIN_TRY_ASSIGN(const CatalogEntry entry, holdings_.entry(reference));
  fetcher_.update(reference, entry);
  note_required(reference, entry);
  if (!is_unshared(reference, entry)) {
    other_unshared_.remove(reference);
    if (unshared_ == reference) unshared_.reset();
  } else if (unshared_ != reference) {
    other_unshared_.add(reference);
  }
  if (!entry.exists) return {};
  const Holdings::Copy copy = holdings_.copy_of(reference);
  if (entry.is_erased && copy != Holdings::Copy::none) collector_.erase();

  const std::string& self = holdings_.options().name;
  if (copy != Holdings::Copy::complete) return entry.lists(self) ? disclaim(reference) : Status();
  const std::size_t wanted_holders = holdings_.rule().on_demand ? 1 : holders_max;
  if (entry.is_erased || entry.lists(self) || entry.holders.size() >= wanted_holders) return {};
  return holdings_.write([&](Transaction& t) { return add_holder(t, reference, self); });
}

void SpaceSync::note_required(const Reference& reference, const CatalogEntry& entry) {
  if (!entry.is_required || !holdings_.has(reference)) {
    required_.erase(reference);
  } else if (required_.size() < reported_attachments_max) {
    required_.insert(reference);
  }
}

// Only once, because a clone with the same name may list itself again. After that has happened, the
// node disclaims no more than it can remember.
Status SpaceSync::disclaim(const Reference& reference) {
  const bool is_repeated = disclaimed_.contains(reference);
  const bool is_full = disclaimed_.size() >= holdings_.limits().working_set;
  is_listed_again_ = is_listed_again_ || is_repeated;
  if (is_repeated || (is_full && is_listed_again_)) return {};
  REJOIN_TRY(holdings_.write(
      [&](Transaction& t) { return remove_holder(t, reference, holdings_.options().name); }));
  if (is_full) disclaimed_.erase(disclaimed_.begin());
  disclaimed_.insert(reference);
  return {};
}

// For a missing copy. Another program may have deleted its file.
void SpaceSync::notice_lost_file(const Reference& reference, const CatalogEntry& entry) {
  if (entry.lists(holdings_.options().name) && !disclaimed_.contains(reference))
    outdated_.add(reference);
}

bool SpaceSync::is_unshared(const Reference& reference, const CatalogEntry& entry) const {
  return entry.exists && !entry.lists_other_than(holdings_.options().name) &&
         holdings_.has(reference);
}

Status SpaceSync::find_unshared() {
  for (std::size_t i = 0; i < entries_per_step && !unshared_; ++i) {
    REJOIN_TRY_ASSIGN(const std::optional<Reference> reference, other_unshared_.take());
    if (!reference) break;
    const Result<CatalogEntry> entry = holdings_.entry(*reference);
    if (!entry) {
      other_unshared_.add(*reference);
      return entry.error();
    }
    if (is_unshared(*reference, *entry)) unshared_ = reference;
  }
  return {};
}

std::optional<bool> SpaceSync::has_unshared() const {
  return is_following() ? std::nullopt : std::optional(unshared_.has_value());
}

// ---- Peers and callers ----

void SpaceSync::receive(const std::string& peer, const Message& message, Responder& responder) {
  using Kind = Message::Kind;
  const std::optional<Reference> reference = parse_file_name(message.reference);
  if (!reference) return;
  switch (message.kind) {
    case Kind::request:
    case Kind::retry:
      if (holdings_.has(*reference)) return responder.request(peer, holdings_, *reference, message);
      notice_lost_file(*reference, holdings_.entry(*reference).value_or(CatalogEntry()));
      return holdings_.send(
          peer, *reference,
          {{}, {}, fetcher_.relay(peer, *reference, message) ? Kind::busy : Kind::missing});
    case Kind::chunk:
    case Kind::missing:
    case Kind::busy:
      // The cache could evict relayed content before a peer with longer timeouts asks again.
      for (const auto& [requester, request] : fetcher_.receive(peer, *reference, message)) {
        responder.request(requester, holdings_, *reference, request);
      }
      return;
    case Kind::check:
      return cache_.on_check(peer, *reference);
    case Kind::pinned:
    case Kind::kept:
      if (!is_frozen_) cache_.on_confirmation(peer, *reference, message.kind);
  }
}

Status SpaceSync::add(const Reference& reference, const std::string& file) {
  fetcher_.cancel(reference);
  if (Status adopted = holdings_.adopt(reference, file); !adopted) return adopted;
  return holdings_.write([&](Transaction& transaction) {
    const Status renewed = renew_entry(transaction, reference);
    return renewed ? add_holder(transaction, reference, holdings_.options().name) : renewed;
  });
}

Result<AttachmentStatus> SpaceSync::status(const Reference& reference, bool fetches) {
  Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry) return entry.error();
  const bool is_complete = holdings_.has(reference);
  if (!is_complete) notice_lost_file(reference, *entry);
  AttachmentStatus status{is_complete, 0, std::move(entry->holders), entry->is_erased};
  status.is_required = entry->is_required;
  if (status.is_complete) {
    status.received = reference.size;
  } else {
    std::erase(status.holders, holdings_.options().name);
    if (fetches && !status.is_erased) fetcher_.demand(reference);
    fetcher_.report(reference, status);
    if (!status.problem && holdings_.is_damaged(reference)) {
      status.problem = make_error(ErrorCode::corrupt, "the copy on this node is damaged");
    }
  }
  if (fetches) holdings_.use(reference);
  return status;
}

Status SpaceSync::require(const Reference& reference, bool is_required) {
  REJOIN_TRY_ASSIGN(const CatalogEntry entry, holdings_.entry(reference));
  if (!entry.exists || entry.is_erased) {
    return make_error(ErrorCode::not_found, "the space has no such attachment",
                      describe(reference));
  }
  return holdings_.write([&](Transaction& t) { return set_required(t, reference, is_required); });
}

// ---- Time ----

void SpaceSync::tick() {
  const Micros now = holdings_.now();
  if (follow_at_ <= now && is_following() && !follow_catalog()) {
    follow_at_ = now + holdings_.options().exchange_interval;
  }
  if (!is_listed_ && (follow_at_ > now || outdated_.empty())) resume();
  fetcher_.tick();
  cache_.tick();
  if (may_collect()) collector_.tick();
  note_progress();
}

// Every time, because the core forgets it when the space becomes dormant. It is no use of the
// space.
void SpaceSync::note_progress() const {
  AttachmentProgress progress = fetcher_.progress();
  progress.is_all_shared = !has_unshared().value_or(true);
  std::set<std::uint64_t> required;
  for (const Reference& one : required_) required.insert(reported_id(holdings_.space(), one));
  (void)holdings_.host().with_core([&](Core& core, Now now) {
    core.note_attachments(holdings_.space(), std::move(progress));
    if (outdated_.empty()) (void)core.note_required_attachments(holdings_.space(), required, now);
  });
}

Micros SpaceSync::deadline() const {
  return std::min({is_following() ? follow_at_ : never, fetcher_.deadline(), cache_.deadline(),
                   may_collect() ? collector_.deadline() : never});
}

// ---- Dormancy ----

// Requests wake the space on the peer too. If each wake ended the backoff, two nodes could keep
// waking each other.
void SpaceSync::resume() {
  is_listed_ = true;
  (void)holdings_.with_space([&](Core& core, Now now) {
    collector_.restore(schedule_, now.wall_millis);
    if (holdings_.state(core.document(holdings_.space())) != schedule_.stalled)
      resumes_backoff_ = false;
    if (resumes_backoff_ && now.wall_millis < schedule_.retry_at)
      cache_.postpone(time_until(schedule_.retry_at, now.wall_millis, backoff_max));
  });
}

void SpaceSync::retry() {
  resumes_backoff_ = false;
  schedule_.stalled = {};
  changed(Path());
}

bool SpaceSync::is_busy() const {
  return !is_listed_ || is_following() || fetcher_.is_busy() || cache_.is_busy() ||
         collector_.is_busy();
}

// The pause is as long as the space has not changed.
std::uint64_t SpaceSync::plan_retry(Schedule& schedule, const StateHash& state,
                                    std::uint64_t wall) const {
  const bool is_new = std::exchange(schedule.stalled, state) != state;
  if (is_new || wall < schedule.stalled_since) {
    schedule.stalled_since = wall;
  } else if (wall < schedule.retry_at && schedule.retry_at <= wall_after(wall, backoff_max)) {
    return schedule.retry_at;
  }
  const Micros stalled_for = time_until(wall, schedule.stalled_since, backoff_max);
  return schedule.retry_at =
             wall_after(wall, std::max(stalled_for, holdings_.options().exchange_interval));
}

Status SpaceSync::rest() {
  const std::string& space = holdings_.space();
  StateHash state;
  std::uint64_t wall = 0;
  REJOIN_TRY(holdings_.with_space([&](Core& core, Now now) {
    state = holdings_.state(core.document(space));
    wall = now.wall_millis;
  }));
  Schedule next = schedule_;
  REJOIN_TRY_ASSIGN(std::optional<std::uint64_t> wake_at, collector_.save(next, state, wall));
  if (fetcher_.wants_any() || cache_.is_overfull()) {
    const std::uint64_t retry_at = plan_retry(next, state, wall);
    wake_at = std::min(wake_at.value_or(retry_at), retry_at);
    if (std::exchange(resumes_backoff_, false)) {
      fetcher_.postpone(time_until(retry_at, wall, backoff_max));
      cache_.postpone(time_until(retry_at, wall, backoff_max));
    }
  }
  if (next != schedule_) REJOIN_TRY(save_schedule(holdings_.files(), next));
  schedule_ = next;
  const Backlog backlog{fetcher_.wants_any(), unshared_.has_value()};
  if (backlog != backlog_) REJOIN_TRY(holdings_.host().store_backlog(space, backlog));
  backlog_ = backlog;
  if (!wake_at) return {};
  return holdings_.with_space([&](Core& core, Now /*now*/) { core.wake_by(space, *wake_at); });
}

}  // namespace rejoin::node::attachments
