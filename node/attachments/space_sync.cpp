#include "attachments/space_sync.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t entries_per_step = 256;

}  // namespace

SpaceSync::SpaceSync(Host& host, const CoreOptions& options, const std::string& space,
                     AttachmentRule rule)
    : holdings_(host, options, space, std::move(rule)) {
  holdings_.on_change = [this](const Reference& reference) { outdated_.insert(reference); };
  schedule_ = load_schedule(holdings_.files());
}

// ---- The catalog ----

void SpaceSync::changed(const Path& path) {
  if (path.depth() < 2) {
    list_from_ = "";
    for (const auto& [reference, item] : holdings_.items()) outdated_.insert(reference);
  } else if (const auto reference = parse_file_name(path.steps()[1].key.contents())) {
    outdated_.insert(*reference);
  }
}

Status SpaceSync::follow_catalog() {
  if (list_from_ && outdated_.size() < entries_per_step) {
    std::vector<Child> page;
    const std::string from = *list_from_;
    Status listed = holdings_.read([&](const Document& document) {
      page = children_from(document.root().map(attachments_map), "", from, entries_per_step);
    });
    if (!listed) return listed;
    list_from_ = page.empty() ? std::nullopt : std::optional(page.back().name + '\0');
    for (const Child& child : page) {
      if (const auto reference = parse_file_name(child.name)) outdated_.insert(*reference);
    }
  }
  for (std::size_t i = 0; i < entries_per_step && !outdated_.empty(); ++i) {
    const Reference reference = outdated_.extract(outdated_.begin()).value();
    if (Status followed = follow_entry(reference); !followed) {
      outdated_.insert(reference);
      return followed;
    }
  }
  cache_.changed();
  return {};
}

Status SpaceSync::follow_entry(const Reference& reference) {
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry) return entry.error();
  const Holdings::Copy copy = holdings_.copy_of(reference);
  const std::string& self = holdings_.options().name;
  const bool is_complete = copy == Holdings::Copy::complete;
  unshared_.erase(reference);
  if (is_complete && entry->exists && !entry->lists_other_than(self)) unshared_.insert(reference);
  if (!entry->exists) {
    fetcher_.unwant(reference);
    if (copy == Holdings::Copy::none) holdings_.items().erase(reference);
    return {};
  }
  Holdings::Item& item = holdings_.items()[reference];
  const bool fetches_all = !holdings_.rule().on_demand;
  if (entry->is_erased) {
    fetcher_.cancel(reference);
    if (copy != Holdings::Copy::none) collector_.erase(reference);
  } else if (!is_complete && fetches_all && entry->lists_other_than(self)) {
    fetcher_.want(reference);
  } else {
    // If the last holder has lost its copy, any other node that has one lists itself.
    fetcher_.unwant(reference);
  }

  // Only once, because a clone with the same name may list itself again.
  if (!is_complete && entry->lists(self) && !item.was_disclaimed) {
    Status written =
        holdings_.write([&](Transaction& t) { return remove_holder(t, reference, self); });
    item.was_disclaimed = written.ok();
    return written;
  }
  const std::size_t wanted_holders = fetches_all ? holders_max : 1;
  if (!is_complete || entry->is_erased || entry->lists(self) ||
      entry->holders.size() >= wanted_holders) {
    return {};
  }
  return holdings_.write([&](Transaction& t) { return add_holder(t, reference, self); });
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
  AttachmentStatus status{holdings_.has(reference), 0, std::move(entry->holders), entry->is_erased};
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

// ---- Time ----

void SpaceSync::tick() {
  const Micros now = holdings_.now();
  if (follow_at_ <= now && (list_from_ || !outdated_.empty()) && !follow_catalog()) {
    follow_at_ = now + holdings_.options().exchange_interval;
  }
  if (!is_listed_ && (follow_at_ > now || (!list_from_ && outdated_.empty()))) resume();
  fetcher_.tick();
  cache_.tick();
  if (may_collect()) collector_.tick();
}

Micros SpaceSync::deadline() const {
  return std::min({list_from_ || !outdated_.empty() ? follow_at_ : never, fetcher_.deadline(),
                   cache_.deadline(), may_collect() ? collector_.deadline() : never});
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
  return !is_listed_ || list_from_ || !outdated_.empty() || fetcher_.is_busy() ||
         cache_.is_busy() || collector_.is_busy();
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
  const Backlog backlog{fetcher_.wants_any(), !unshared_.empty()};
  if (backlog != backlog_) REJOIN_TRY(holdings_.host().store_backlog(space, backlog));
  backlog_ = backlog;
  if (!wake_at) return {};
  return holdings_.with_space([&](Core& core, Now /*now*/) { core.wake_by(space, *wake_at); });
}

}  // namespace rejoin::node::attachments
