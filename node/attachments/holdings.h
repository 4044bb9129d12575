// The attachments that this node knows in one space, and its copies of them. The other parts of the
// protocol share it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "attachments/catalog.h"
#include "attachments/host.h"
#include "rejoin/node/options.h"

namespace rejoin::node::attachments {

using Message = transport::Attachment;

class Holdings {
 public:
  enum class Copy : std::uint8_t { none, partial, complete };
  struct Item {
    Copy copy = Copy::none;
    Micros used_at{0};
    Micros checked_at{0};        // when the cache last asked whether it may evict the copy
    bool is_referenced = false;  // in the current scan
    bool is_candidate = false;   // for garbage collection
    bool was_disclaimed = false;
    bool is_damaged = false;
  };

  Holdings(Host& host, const CoreOptions& options, std::string space, AttachmentRule rule);

  // Finds the stored copies, and removes interrupted uploads.
  Status load();

  // ---- The node ----

  Host& host() const { return host_; }
  Micros now() const { return host_.now(); }
  const CoreOptions& options() const { return options_; }
  const std::string& space() const { return space_; }
  const AttachmentRule& rule() const { return rule_; }
  Files& files() const { return *files_; }

  // Runs `work` with the space awake. `not_found` if it was removed.
  Status with_space(const std::function<void(Core&, Now)>& work) const;
  Status read(const std::function<void(const Document&)>& look) const;
  // Does nothing in a space that is read-only on this node.
  Status write(const std::function<Status(Transaction&)>& change) const;
  Result<CatalogEntry> entry(const Reference& reference) const;
  // The peers that may have the content: first the holders, then other nodes that are no devices.
  std::vector<AttachmentPeer> sources(const Reference& reference, const CatalogEntry& entry) const;
  void send(const std::string& peer, const Reference& reference, Message message) const;

  // ---- The copies ----

  std::map<Reference, Item>& items() { return items_; }
  Copy copy_of(const Reference& reference) const;
  bool has(const Reference& reference) const { return copy_of(reference) == Copy::complete; }
  bool is_damaged(const Reference& reference) const;
  std::uint64_t bytes() const { return bytes_; }  // a partial copy counts in full
  void use(const Reference& reference);
  // Changes with every write to the space, and with the set of items.
  StateHash state(const Document& document) const;

  void note_partial(const Reference& reference) { set_copy(reference, Copy::partial); }
  // Makes a synced file the complete copy.
  Status adopt(const Reference& reference, const std::string& file);
  // The copy becomes a partial one, which a fetch repairs from its first damaged chunk on.
  void note_damage(const Reference& reference, const Error& damage);
  Status remove(const Reference& reference);

  // Is called whenever the state of a copy changes.
  std::function<void(const Reference&)> on_change = [](const Reference&) {};

 private:
  void set_copy(const Reference& reference, Copy copy);

  Host& host_;
  const CoreOptions& options_;
  const std::string space_;
  const AttachmentRule rule_;
  const std::shared_ptr<Files> files_;
  std::map<Reference, Item> items_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rejoin::node::attachments
