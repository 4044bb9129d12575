#include "attachments/holdings.h"

#include <algorithm>
#include <utility>

#include "attachments/content.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::attachments {

Holdings::Holdings(Host& host, const CoreOptions& options, std::string space, AttachmentRule rule)
    : host_(host),
      options_(options),
      space_(std::move(space)),
      rule_(std::move(rule)),
      files_(host.files(space_)) {}

Status Holdings::load() {
  const Result<std::vector<std::string>> names = files_->list();
  if (!names) return names.error();
  for (const std::string& file : *names) {
    std::string_view name = file;
    const bool is_partial = name.ends_with(partial_suffix);
    if (is_partial) name.remove_suffix(partial_suffix.size());
    if (const std::optional<Reference> reference = parse_file_name(name)) {
      if (!has(*reference)) set_copy(*reference, is_partial ? Copy::partial : Copy::complete);
    } else if (name.starts_with(upload_prefix)) {
      if (Status removed = files_->remove(file); !removed) return removed;
    }
  }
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

Holdings::Copy Holdings::copy_of(const Reference& reference) const {
  const auto item = items_.find(reference);
  return item == items_.end() ? Copy::none : item->second.copy;
}

bool Holdings::is_damaged(const Reference& reference) const {
  const auto item = items_.find(reference);
  return item != items_.end() && item->second.is_damaged;
}

void Holdings::use(const Reference& reference) {
  if (const auto item = items_.find(reference); item != items_.end()) item->second.used_at = now();
}

StateHash Holdings::state(const Document& document) const {
  StateHash sum = document.fingerprint();
  for (const auto& [reference, item] : items_) sum += hash_bytes(reference.key.view());
  return sum;
}

void Holdings::set_copy(const Reference& reference, Copy copy) {
  Item& item = items_[reference];
  item.used_at = now();
  if (item.copy == copy) return;
  if (item.copy == Copy::none) bytes_ += reference.size;
  if (copy == Copy::none) bytes_ -= reference.size;
  const Copy before = std::exchange(item.copy, copy);
  item.was_disclaimed = false;
  item.is_damaged = item.copy == Copy::partial && before == Copy::complete;
  on_change(reference);
}

Status Holdings::adopt(const Reference& reference, const std::string& file) {
  if (Status renamed = files_->rename(file, file_name(reference)); !renamed) return renamed;
  set_copy(reference, Copy::complete);
  return files_->remove(partial_name(reference));
}

void Holdings::note_damage(const Reference& reference, const Error& damage) {
  if (!has(reference)) return;
  host_.log({log_error, "attachment_damaged",
             damage.to_string() + "; it is fetched again if another node has it", space_});
  (void)files_->rename(file_name(reference), partial_name(reference));
  set_copy(reference, Copy::partial);
}

Status Holdings::remove(const Reference& reference) {
  if (copy_of(reference) == Copy::none) return {};
  for (const std::string& name : {partial_name(reference), file_name(reference)}) {
    if (Status removed = files_->remove(name); !removed) return removed;
  }
  set_copy(reference, Copy::none);
  return {};
}

}  // namespace rejoin::node::attachments
