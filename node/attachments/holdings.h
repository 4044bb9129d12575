// This node's copies of the attachments of one space. The files are the record of which copies
// exist; memory holds only their totals and recent events. The other parts of the protocol share
// it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "attachments/catalog.h"
#include "attachments/host.h"
#include "attachments/limits.h"
#include "rejoin/api/options.h"

namespace rejoin::node::attachments {

using Message = transport::Attachment;

// The attachments that one tick examines.
inline constexpr std::size_t entries_per_step = 256;

class Holdings {
 public:
  enum class Copy : std::uint8_t { none, partial, complete };

  Holdings(Host& host, const CoreOptions& options, std::string space, AttachmentRule rule,
           Limits limits = {});

  // Removes interrupted uploads, and counts the copies.
  Status load();
  // Corrects the totals if another program has deleted files.
  Status recount();

  // ---- The node ----

  Host& host() const { return host_; }
  Micros now() const { return host_.now(); }
  const CoreOptions& options() const { return options_; }
  const std::string& space() const { return space_; }
  const AttachmentRule& rule() const { return rule_; }
  const Limits& limits() const { return limits_; }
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

  // A copy counts as partial if the disk fails to report its state.
  Copy copy_of(const Reference& reference) const;
  bool has(const Reference& reference) const;
  bool is_damaged(const Reference& reference) const { return damaged_.contains(reference); }
  std::uint64_t count() const { return totals_.count; }
  std::uint64_t bytes() const { return totals_.bytes; }  // a partial copy counts in full
  // Changes with every write to the space, and with the copies.
  StateHash state(const Document& document) const;

  // Only a cache records uses, and only the most recent ones. Others count as made by load().
  void use(const Reference& reference);
  Micros used_at(const Reference& reference) const;

  // Creates an empty partial copy, unless there is a copy.
  Status begin_partial(const Reference& reference);
  // Makes a synced file the complete copy.
  Status adopt(const Reference& reference, const std::string& file);
  // The copy becomes a partial one, which a fetch repairs from its first damaged chunk on.
  void note_damage(const Reference& reference, const Error& damage);
  Status remove(const Reference& reference);

  // Is called whenever the state of a copy changes.
  std::function<void(const Reference&)> on_change = [](const Reference&) {};

 private:
  struct Totals {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    StateHash hash = {};

    void add(const Reference& reference, Copy copy);
    void subtract(const Reference& reference, Copy copy);
  };

  // Runs an operation on the files of a copy, and accounts for its effect even if it fails.
  Status change(const Reference& reference, const std::function<Status()>& operation);

  Host& host_;
  const CoreOptions& options_;
  const std::string space_;
  const AttachmentRule rule_;
  const Limits limits_;
  const std::shared_ptr<Files> files_;
  Totals totals_;
  Micros loaded_at_{0};
  std::map<Reference, Micros> used_at_;
  std::set<Reference> damaged_;  // the recent ones
};

}  // namespace rejoin::node::attachments
