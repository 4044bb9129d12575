#include "rejoin/crdt/document.h"

#include "deltas/delta_joiner.h"
#include "deltas/delta_writer.h"
#include "deltas/retire.h"
#include "document/event_applier.h"
#include "document/looks.h"
#include "document/pruner.h"
#include "json/excerpting.h"
#include "names/name.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "state/stored_form.h"
#include "types/replacement.h"

namespace rejoin {

Document::Document(ReplicaId self)
    : store_(std::make_unique<Store>(self, Store::Resolvers{displace_others, element_json})) {}
Document::Document(Document&&) noexcept = default;
Document& Document::operator=(Document&&) noexcept = default;
Document::~Document() = default;

const ReplicaId& Document::self() const { return store_->writers.self(); }
void Document::become(ReplicaId self) {
  REJOIN_ASSERT(!store_->undo.is_open());
  store_->writers.become(self);
}
void Document::inherit() { store_->writers.inherit(); }
bool Document::has_inherited() const { return store_->writers.has_inherited(); }
bool Document::owns(const ReplicaId& id) const { return store_->writers.owns(id); }
MapView Document::root() const {
  return {StorePointer::in_current_scope(store_.get()), store_->tree.ref(NodeTree::root),
          Type::map};
}
const Clock& Document::clock() const { return store_->writers.clock(); }
StateHash Document::hash() const {
  store_->writes.settle();
  return store_->cells.hash;
}
std::size_t Document::cell_count() const { return store_->tree.node(NodeTree::root).live; }
std::size_t Document::touch_count() const { return store_->cells.touch_count(); }
bool Document::remembers_removals() const {
  return store_->cells.remembers_removals() ||
         (store_->pager && store_->pager->index().has_garbage());
}
bool Document::remembers_elements() const { return store_->cells.remembers_elements(); }
std::size_t Document::memory_bytes() const {
  return store_->tree.memory_bytes() + store_->writers.memory_bytes();
}
std::size_t Document::pack_idle(std::size_t parts_max) {
  REJOIN_ASSERT(!store_->undo.is_open());
  return store_->tree.pool().pack_idle(parts_max);
}
bool Document::exists(const Path& path) const {
  store_->writes.settle();
  return find_value(*store_, path) != no_node;
}
std::string Document::canonical_state() const {
  store_->writes.settle();
  return rejoin::canonical_state(*store_);
}

Transaction Document::begin(TransactionOptions options) {
  REJOIN_REQUIRE(options.author.size() <= limits::author_bytes_max && is_valid_utf8(options.author),
                 "a transaction's author is too long or is not valid UTF-8");
  REJOIN_REQUIRE(options.note.size() <= limits::note_bytes_max && is_valid_utf8(options.note),
                 "a transaction's note is too long or is not valid UTF-8");
  REJOIN_REQUIRE(!store_->writes.is_open(), "begin() was called while a transaction is open");
  store_->writes.begin(std::move(options));
  return Transaction(*store_);
}

Result<Applied> Document::apply(const Event& event) { return EventApplier(*store_).apply(event); }
bool Document::tells_since(const Clock& base) const {
  return DeltaWriter(*store_).tells_since(base);
}
Delta Document::delta_since(const Clock& base) const { return DeltaWriter(*store_).since(base); }
std::size_t Document::delta_bytes_estimate(const Clock& base) const {
  return DeltaWriter(*store_).since_bytes_estimate(base);
}
std::vector<Document::CellHash> Document::cell_hashes(std::uint64_t seed) const {
  store_->writes.settle();
  return DeltaWriter(*store_).cell_hashes(seed);
}
std::optional<Delta> Document::delta_of(const std::vector<std::uint64_t>& places,
                                        std::uint64_t comparison, const Clock& compared,
                                        bool with_retired) const {
  store_->writes.settle();
  return DeltaWriter(*store_).of_cells(places, comparison, compared, with_retired);
}
Result<Applied> Document::join(const Delta& delta) { return DeltaJoiner(*store_).join(delta); }
Result<Applied> Document::join(const Document& other) {
  const auto seen = other.seen_there(clock(), retired_hash());
  if (seen && !seen->lacks_retired) {
    const Result<Applied> joined = join(other.delta_since(seen->clock));
    if (!joined.ok() || *joined != Applied::missing) return joined;
  }
  return join(other.whole());
}
Delta Document::whole() const {
  store_->writes.settle();
  return DeltaWriter(*store_).whole(true);
}
std::size_t Document::whole_bytes_estimate() const {
  return DeltaWriter(*store_).whole_bytes_estimate();
}
Delta Document::whole_in_parts(std::size_t part_bytes) const {
  store_->writes.settle();
  return DeltaWriter(*store_).whole_in_parts(part_bytes);
}
std::vector<std::string> Document::parts(const Partition& partition,
                                         const std::vector<std::uint32_t>& numbers) const {
  store_->writes.settle();
  return DeltaWriter(*store_).parts(partition, numbers);
}
bool Document::retire(const ReplicaId& id) { return rejoin::retire(*store_, id); }
bool Document::is_depended_on(const ReplicaId& id) const {
  return store_->writers.is_depended_on(id);
}
void Document::restore(const ReplicaId& id) {
  REJOIN_ASSERT(!store_->undo.is_open());
  store_->writers.restore(id);
}
const Clock& Document::retired() const { return store_->writers.retired(); }
Clock Document::clock_with_retired() const {
  Clock clock = store_->writers.clock();
  clock.join(store_->writers.retired());
  return clock;
}
StateHash Document::retired_hash() const { return store_->writers.retired_hash(); }
StateHash Document::fingerprint() const {
  StateHash sum = clock().fingerprint();
  return sum += retired_hash();
}
Sequence Document::seen(const ReplicaId& id) const { return store_->writers.seen(id); }
bool Document::includes(const Clock& clock) const { return store_->writers.includes(clock); }
std::optional<Document::Seen> Document::seen_there(const Clock& clock,
                                                   const StateHash& retired) const {
  return store_->writers.seen_there(clock, retired);
}
std::size_t Document::prune(const Clock& stable, const Clock& early, const Clock& elements) {
  return Pruner(*store_).prune(stable, early, elements);
}
std::uint64_t Document::forget_elements(const Clock& stable, std::size_t removed_min) {
  return Pruner(*store_).forget_elements(stable, removed_min);
}
std::vector<Origin> Document::origins(const Path& path) const {
  store_->writes.settle();
  NodeIndex index = find_value(*store_, path);
  if (index == no_node && is_name(path)) index = Name(*store_, path).cell();
  return rejoin::origins(*store_, index);
}
void Document::replay_at(const Event& event, std::span<const Path> places) {
  EventApplier(*store_).replay(event, places);
}
void Document::track_changes(bool enabled) { store_->changed.track(enabled); }
std::vector<Path> Document::take_changes() { return store_->changed.take(); }
void Document::take_dirty(const std::function<void(StoredCell)>& sink) {
  rejoin::take_dirty(*store_, sink);
}
std::size_t Document::dirty_count() const {
  return store_->cells.dirty_count() +
         (store_->pager ? store_->pager->index().collected_count() : 0);
}
void Document::make_all_dirty() {
  if (store_->pager) store_->pager->load_below(NodeTree::root);
  rejoin::make_all_dirty(*store_);
}
std::string Document::header() const { return header_of(*store_); }
Status Document::load_header(std::string_view bytes) { return rejoin::load_header(*store_, bytes); }
Status Document::load_cell(std::string_view key, std::string_view bytes) {
  return rejoin::load_cell(*store_, key, bytes);
}
Status Document::finish_load() { return rejoin::finish_load(*store_); }
void Document::finish_loading_place() { rejoin::finish_loading_place(*store_); }
Status Document::check_invariants() const {
  store_->writes.settle();
  if (store_->pager) {
    Status loaded = catch_load_error([&] { store_->pager->load_below(NodeTree::root); });
    if (!loaded.ok()) return loaded;
    if (!store_->undo.is_open()) store_->cells.sweep();
  }
  return rejoin::check_invariants(*store_);
}

}  // namespace rejoin
