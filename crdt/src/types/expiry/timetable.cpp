#include "types/expiry/timetable.h"

#include <algorithm>
#include <iterator>

#include "rejoin/crdt/history.h"
#include "rejoin/crdt/reserved.h"
#include "types/expiry/copy.h"
#include "types/remove_cells.h"

namespace rejoin {
namespace {

// The mirror that has the expiries within a copy.
std::string timetable_of_copy(const std::string& copy) { return copy + ".at"; }

}  // namespace

// ---- Records ----

NodeIndex Timetable::mirror_root(std::string_view name) {
  return tree_.find_or_create(Path().map(expiry_map).map(name));
}

NodeIndex Timetable::make_maps(NodeIndex top, const Path& path) {
  for (const Step& step : path.steps()) top = tree_.find_or_create_child(top, Type::map, step.key);
  return top;
}

std::string Timetable::name_of(NodeIndex record) const {
  return std::string(tree_.node(record).key.contents());
}

// Does not load the records of copies, of which one name may have any number.
std::vector<NodeIndex> Timetable::mirrors_below(NodeIndex mirror) const {
  std::vector<NodeIndex> mirrors{mirror};
  for (std::size_t i = 0; i < mirrors.size(); ++i) {
    if (tree_.node(mirrors[i]).partial) store_.pager->load_children_of_type(mirrors[i], Type::map);
    tree_.for_each_resident_child(mirrors[i], [&](NodeIndex child) {
      const Node& node = tree_.node(child);
      if (node.live > 0 && node.type == Type::map) mirrors.push_back(child);
    });
  }
  return mirrors;
}

std::vector<NodeIndex> Timetable::expiries_of(const std::vector<NodeIndex>& mirrors) const {
  std::vector<NodeIndex> records;
  for (const NodeIndex mirror : mirrors) {
    const NodeIndex record = expiries_.record_at(mirror);
    if (record != no_node && tree_.node(record).live > 0) records.push_back(record);
  }
  return records;
}

Status Timetable::write(NodeIndex mirror, std::string_view name, const Lifetime& lifetime) {
  return MapRef(&store_, tree_.ref(mirror)).reg(name, expiry_record_type).set(lifetime.encoded());
}

Status Timetable::set(const Path& path, std::int64_t until, std::uint32_t provisional_clock) {
  const NodeIndex mirror = make_maps(mirror_root(timetable_name), path);
  if (Status done = note_renewals(mirror); !done) return done;
  Lifetime lifetime{expiries_.now(), until, 0, provisional_clock};
  if (const NodeIndex record = expiries_.record_at(mirror); record != no_node) {
    for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
      const Lifetime renewed = Lifetime::of(entry.value);
      if (renewed.until > expiries_.now()) lifetime.since = std::min(lifetime.since, renewed.since);
      if (renewed.until != until || provisional_clock != 0) continue;
      lifetime.provisional_clock = renewed.provisional_clock;  // the caller keeps the TTL
      lifetime.correction = renewed.correction;
    }
  }
  return write(mirror, "", lifetime);
}

Lifetime Timetable::corrected(NodeIndex record) const {
  Lifetime latest{0, 0};
  for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
    const Lifetime lifetime = expiries_.corrected(Lifetime::of(entry.value));
    if (lifetime.until > latest.until) latest = lifetime;
  }
  return latest;
}

bool Timetable::needs_correction(NodeIndex record) const {
  return !expiries_.is_of_copy(record) && corrected(record).until != expiries_.until(record) &&
         !expiries_.named(expiries_.mirrored_path(tree_.node(record).parent)).empty();
}

// It keeps `since`, so it counts as a renewal wherever the entry was set aside.
Status Timetable::correct(NodeIndex record) {
  const std::size_t before = store_.writes.savepoint();
  const NodeIndex mirror = tree_.node(record).parent;
  Lifetime lifetime = corrected(record);
  lifetime.since = first_set_at(record);
  Status done = note_renewals(mirror);
  if (done) done = write(mirror, "", lifetime);
  if (!done) store_.writes.rollback_to(before);
  return done;
}

// ---- Setting aside ----

Status Timetable::copy_named(const Path& path, NodeIndex from_top, NodeIndex to_top) {
  const std::vector<NodeIndex> cells = expiries_.named(path, from_top);
  if (cells.empty()) return {};
  const Value& name = path.steps().back().key;
  return copy_value(store_, {tree_.node(cells.front()).parent, name},
                    {make_maps(to_top, path.parent()), name});
}

// Those below a mirror, not its own.
Status Timetable::copy_expiries(NodeIndex mirror, NodeIndex to_top, bool of_vacant_names) {
  for (const NodeIndex record : expiries_of(mirrors_below(mirror))) {
    if (tree_.node(record).parent == mirror) continue;
    const Path path = expiries_.mirrored_path(tree_.node(record).parent);
    if (of_vacant_names && !expiries_.named(path).empty()) continue;
    Lifetime latest{0, 0};
    for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
      latest = std::ranges::max(latest, Lifetime::of(entry.value), {}, &Lifetime::until);
    }
    if (Status done = write(make_maps(to_top, path), "", latest); !done) return done;
  }
  return {};
}

Status Timetable::set_aside(NodeIndex mirror) {
  const std::size_t before = store_.writes.savepoint();
  const Path path = expiries_.mirrored_path(mirror);
  const std::string copy = store_.writes.next_dot().full_name();
  Status done = note_renewals(mirror);
  const NodeIndex expiry = expiries_.record_at(mirror);
  if (done)
    done = write(mirror, copy, {expiries_.now(), corrected(expiry).until, first_set_at(expiry)});
  if (done) done = copy_named(path, NodeTree::root, mirror_root(copy));
  if (done) done = copy_expiries(mirror, mirror_root(timetable_of_copy(copy)), false);
  if (done) done = remove_expired(mirror);
  // A concurrent expiry of what was there must not take what is written now.
  if (done) done = write(mirror, "", {expiries_.now(), Lifetime::endless});
  if (done) return done;
  store_.writes.rollback_to(before);
  return make_error(done.error().code,
                    "the expired value at this path cannot be moved out of the way (" +
                        done.error().message + "); remove it before writing to this path",
                    path.to_string());
}

Lifetime Timetable::lifetime_of_copy(NodeIndex record) const {
  Lifetime copy = Lifetime::of(std::get<Entries>(tree_.node(record).cell)[0].value);
  const std::int64_t noted = copy.until = expiries_.until(record);
  if (const NodeIndex expiry = expiries_.record_at(tree_.node(record).parent); expiry != no_node) {
    for (const Entry& entry : std::get<Entries>(tree_.node(expiry).cell)) {
      const Lifetime other = Lifetime::of(entry.value);
      const bool is_renewal = other.since < noted;
      if (is_renewal) copy.until = std::max(copy.until, other.until);
    }
  }
  return copy;
}

std::int64_t Timetable::first_set_at(NodeIndex record) const {
  std::int64_t first = Lifetime::endless;
  for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
    const Lifetime lifetime = Lifetime::of(entry.value);
    first =
        std::min(first, expiries_.is_of_copy(record) ? lifetime.original_since : lifetime.since);
  }
  return first;
}

bool Timetable::was_too_early(NodeIndex record) const {
  const Lifetime copy = lifetime_of_copy(record);
  return std::min(copy.since, expiries_.now()) < copy.until;
}

// Before an expiry is replaced: the copies that it renews stay renewed.
Status Timetable::note_renewals(NodeIndex mirror) {
  const NodeIndex expiry = expiries_.record_at(mirror);
  if (expiry == no_node || tree_.node(expiry).live == 0) return {};
  for (const NodeIndex record : expiries_.copies_at(mirror, first_set_at(expiry) + 1)) {
    const Lifetime copy = lifetime_of_copy(record);
    if (copy.until == expiries_.until(record)) continue;
    if (Status done = write(mirror, name_of(record), copy); !done) return done;
  }
  return {};
}

Status Timetable::bring_back(NodeIndex record) {
  const std::size_t before = store_.writes.savepoint();
  const Path path = expiries_.mirrored_path(tree_.node(record).parent);
  const std::string copy = name_of(record);
  Status done = copy_expiries(make_maps(mirror_root(timetable_of_copy(copy)), path),
                              expiries_.timetable(), true);
  if (done) done = copy_named(path, mirror_root(copy), NodeTree::root);
  if (done) done = remove_record(record);
  if (!done) store_.writes.rollback_to(before);
  return done;
}

// ---- Removing ----

Status Timetable::remove_named(const Path& path, NodeIndex top) {
  for (const NodeIndex node : expiries_.named(path, top)) {
    if (Status done = remove_cells(store_, node); !done) return done;
  }
  return {};
}

Status Timetable::remove_record(NodeIndex record) {
  if (expiries_.is_of_copy(record)) {
    for (const std::string& name : {name_of(record), timetable_of_copy(name_of(record))}) {
      if (Status done = remove_cells(store_, mirror_root(name)); !done) return done;
    }
  }
  return remove_cells(store_, record);
}

// Copies that were set aside there have times of their own.
Status Timetable::remove_expired(NodeIndex mirror) {
  if (Status done = remove_named(expiries_.mirrored_path(mirror), NodeTree::root); !done)
    return done;
  const std::vector<NodeIndex> mirrors = mirrors_below(mirror);
  std::vector<NodeIndex> records = expiries_of(mirrors);
  const auto has_copy = [&](NodeIndex map) { return !expiries_.copies_at(map, 0, 1).empty(); };
  if (records.size() > 1 && std::ranges::none_of(mirrors, has_copy)) records = {mirror};
  for (const NodeIndex record : records) {
    if (Status done = remove_cells(store_, record); !done) return done;
  }
  return {};
}

bool Timetable::has_expired(NodeIndex record) const {
  return name_of(record).empty() && expiries_.until(record) != Lifetime::endless;
}

Status Timetable::collect(NodeIndex record) {
  const NodeIndex mirror = tree_.node(record).parent;
  if (has_expired(record)) return remove_expired(mirror);
  RemovalMarks marks(store_);
  return marks.is_mark(record) ? marks.drop(tree_.node(mirror).parent) : remove_record(record);
}

Status Timetable::forget(const Path& path, bool below_alone, bool has_removed) {
  if (!expiries_.has_records() || path.is_root()) return {};
  const auto is_map = [](const Step& step) { return step.type == Type::map; };
  if (!std::all_of(path.steps().begin(), path.steps().end() - 1, is_map)) return {};

  RemovalMarks marks(store_);
  std::vector<NodeIndex> gone;
  std::vector<NodeIndex> kept;  // mirrors
  NodeIndex mirror = expiries_.timetable();
  for (const Step& step : path.steps()) {
    mirror = expiries_.below(mirror, step.key);
    if (mirror == no_node) break;
    for (const NodeIndex record : expiries_.copies_at(mirror)) {
      const NodeIndex map = make_maps(mirror_root(name_of(record)), path.parent());
      for (const NodeIndex copy : tree_.find_name(map, path.steps().back().key)) {
        if (!below_alone || tree_.node(copy).type == path.type()) gone.push_back(copy);
      }
    }
  }
  if (mirror != no_node) {
    const bool name_stays = below_alone || !expiries_.named(path).empty();
    const bool keeps = !store_.writes.removes_expiries_at_once;
    for (const NodeIndex map : mirrors_below(mirror)) {
      const bool is_below = map != mirror && path.type() == Type::map;
      if (!is_below && name_stays) continue;
      std::ranges::copy(expiries_.copies_at(map), std::back_inserter(gone));
      const NodeIndex record = expiries_.record_at(map);
      if (keeps && marks.can_keep(map)) {
        if (has_removed || !marks.is_marked(map)) kept.push_back(map);
      } else if (!keeps || !marks.is_mark(record)) {
        gone.push_back(record);
      }
    }
  }
  for (const NodeIndex map : kept) REJOIN_TRY(marks.mark(map));
  for (const NodeIndex node : gone) {
    if (Status done = remove_record(node); !done) return done;
  }
  return {};
}

Status revert_removal_marks(Store& store, const Event& event, bool redo) {
  Expiries& expiries = store.expiries;
  const Expiries::Suspension as_held(expiries);
  for (const Written& write : writes_of(event)) {
    if (write.kind != Written::Kind::put || !RemovalMarks::is_mark(write.path)) continue;
    const std::vector<Step>& steps = write.path.steps();
    const Path entry({steps.begin() + mirror_depth, steps.end() - RemovalMarks::mark_depth});
    const NodeIndex expiry = expiries.record_at(store.tree.find(write.path.parent().parent()));
    const std::int64_t until = Lifetime::of(write.values.front()).original_since;
    if (expiries.named(entry).empty()) {
      if (redo) REJOIN_TRY(Timetable(store).forget(entry, false));
    } else if (!redo && until != 0 && (expiry == no_node || store.tree.node(expiry).live == 0)) {
      REJOIN_TRY(Timetable(store).set(entry, until));
    }
  }
  return {};
}

}  // namespace rejoin
