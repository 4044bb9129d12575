#include "attachments/holdings.h"

#include <algorithm>
#include <utility>

#include "attachments/content.h"
#include "attachments/walks.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::attachments {
namespace {

StateHash copy_hash(const Reference& reference, Holdings::Copy copy) {
  return copy == Holdings::Copy::complete ? hash_bytes(reference.key.view())
                                          : hash_bytes(partial_name(reference));
}

}  // namespace

Holdings::Holdings(Host& host, const CoreOptions& options, std::string space, AttachmentRule rule,
                   Limits limits)
    : host_(host),
      options_(options),
      space_(std::move(space)),
      rule_(std::move(rule)),
      limits_(limits),
      files_(host.files(space_)) {}

Status Holdings::load() {
  loaded_at_ = now();
  for (const auto listing = files_->list();;) {
    REJOIN_TRY_ASSIGN(const std::string file, listing->next());
    if (file.empty()) return recount();
    if (file.starts_with(upload_prefix)) REJOIN_TRY(files_->remove(file));
  }
}

Status Holdings::recount() {
  Totals totals;
  for (CopyWalk walk;;) {
    REJOIN_TRY_ASSIGN(const std::optional<Reference> reference, walk.next(*this));
    if (!reference) break;
    totals.add(*reference, walk.copy());
  }
  totals_ = totals;
  return {};
}

// ---- The node ----

Status Holdings::with_space(const std::function<void(Core&, Now)>& work) const {
  Status found;
  const Status ran = host_.with_core([&](Core& core, Now now) {
    if (!core.is_awake(space_)) found = core.wake(space_, now);
    if (found) work(core, now);
  });
  if (!found && found.error().code == ErrorCode::not_found)
    return make_error(ErrorCode::not_found, "the space was removed", space_);
  return ran ? found : ran;
}

Status Holdings::read(const std::function<void(const Document&)>& look) const {
  return with_space([&](Core& core, Now /*now*/) { look(core.document(space_)); });
}

Status Holdings::write(const std::function<Status(Transaction&)>& change) const {
  Status written;
  const Status ran = host_.with_core([&](Core& core, Now now) {
    if (!core.is_read_only(space_)) written = core.transact(space_, "", "", change, now);
  });
  return ran ? written : ran;
}

Result<CatalogEntry> Holdings::entry(const Reference& reference) const {
  CatalogEntry entry;
  const Status found =
      read([&](const Document& document) { entry = read_entry(document, reference); });
  if (!found) return found.error();
  return entry;
}

std::vector<AttachmentPeer> Holdings::sources(const Reference& reference,
                                              const CatalogEntry& entry) const {
  std::vector<AttachmentPeer> peers;
  bool is_device = false;
  (void)with_space([&](Core& core, Now /*now*/) {
    peers = core.attachment_peers(space_);
    is_device = core.grant() != nullptr;
  });
  // A hub has too many devices to ask them all. A device prefers its site to its uplink.
  std::erase_if(peers, [&](const AttachmentPeer& peer) {
    return peer.is_device && !is_device && !(peer.may_write && entry.lists(peer.name));
  });
  const std::string salt =
      options_.name + std::string(reference.sha256.view());  // spreads the load
  std::ranges::sort(peers, {}, [&](const AttachmentPeer& peer) {
    return std::tuple(!entry.lists(peer.name), peer.is_device != is_device,
                      hash_bytes(salt + peer.name).low);
  });
  return peers;
}

void Holdings::send(const std::string& peer, const Reference& reference, Message message) const {
  message.space = space_;
  message.reference = file_name(reference);
  (void)with_space([&](Core& core, Now now) {
    core.send_attachment({peer, std::move(message)}, now);
  });
}

// ---- The copies ----

void Holdings::Totals::add(const Reference& reference, Copy copy) {
  if (copy == Copy::none) return;
  ++count;
  bytes += reference.size;
  hash += copy_hash(reference, copy);
}

// The copy was never counted if another program has added its file.
void Holdings::Totals::subtract(const Reference& reference, Copy copy) {
  if (copy == Copy::none) return;
  count -= std::min<std::uint64_t>(count, 1);
  bytes -= std::min(bytes, reference.size);
  hash -= copy_hash(reference, copy);
}

Holdings::Copy Holdings::copy_of(const Reference& reference) const {
  const Result<bool> is_complete = files_->exists(file_name(reference));
  if (!is_complete || is_damaged(reference)) return Copy::partial;
  if (*is_complete) return Copy::complete;
  return files_->exists(partial_name(reference)).value_or(true) ? Copy::partial : Copy::none;
}

bool Holdings::has(const Reference& reference) const {
  return !is_damaged(reference) && files_->exists(file_name(reference)).value_or(false);
}

StateHash Holdings::state(const Document& document) const {
  StateHash sum = document.fingerprint();
  sum += totals_.hash;
  return sum;
}

void Holdings::use(const Reference& reference) {
  if (!rule_.on_demand) return;
  if (used_at_.size() >= limits_.working_set && !used_at_.contains(reference)) {
    std::vector<Micros> times;
    times.reserve(used_at_.size());
    for (const auto& [used, time] : used_at_) times.push_back(time);
    const auto median = times.begin() + (std::ssize(times) - 1) / 2;
    std::ranges::nth_element(times, median);
    std::erase_if(used_at_, [&](const auto& use) { return use.second <= *median; });
  }
  used_at_[reference] = now();
}

Micros Holdings::used_at(const Reference& reference) const {
  const auto use = used_at_.find(reference);
  return use == used_at_.end() ? loaded_at_ : use->second;
}

Status Holdings::change(const Reference& reference, const std::function<Status()>& operation) {
  const Copy before = copy_of(reference);
  Status done = operation();
  const Copy after = copy_of(reference);
  if (after == Copy::none) {
    used_at_.erase(reference);
  } else {
    use(reference);
  }
  if (after == before) return done;
  totals_.subtract(reference, before);
  totals_.add(reference, after);
  on_change(reference);
  return done;
}

Status Holdings::begin_partial(const Reference& reference) {
  use(reference);
  if (copy_of(reference) != Copy::none) return {};
  return change(reference, [&] { return files_->write(partial_name(reference), 0, ""); });
}

Status Holdings::adopt(const Reference& reference, const std::string& file) {
  return change(reference, [&]() -> Status {
    const bool was_complete = has(reference);
    if (Status renamed = files_->rename(file, file_name(reference)); !renamed) {
      // The new name may be visible without being durable.
      if (!was_complete) (void)files_->rename(file_name(reference), partial_name(reference));
      return renamed;
    }
    damaged_.erase(reference);
    return files_->remove(partial_name(reference));
  });
}

void Holdings::note_damage(const Reference& reference, const Error& damage) {
  if (!has(reference)) return;
  host_.log({log_error, "attachment_damaged",
             damage.to_string() + "; it is fetched again if another node has it", space_});
  (void)change(reference, [&] {
    if (damaged_.size() >= limits_.working_set) damaged_.erase(damaged_.begin());
    damaged_.insert(reference);
    return files_->rename(file_name(reference), partial_name(reference));
  });
}

Status Holdings::remove(const Reference& reference) {
  if (copy_of(reference) == Copy::none) return {};
  return change(reference, [&]() -> Status {
    REJOIN_TRY(files_->remove(partial_name(reference)));
    REJOIN_TRY(files_->remove(file_name(reference)));
    damaged_.erase(reference);
    return {};
  });
}

}  // namespace rejoin::node::attachments
