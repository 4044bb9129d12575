#include "history/undoing.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "history/affects.h"
#include "history/erasing/erasures.h"
#include "history/queries.h"

namespace rejoin::node::history {
namespace {

// What is above both, or both where they are the same.
Path common_place(const Path& a, const Path& b) {
  const auto end = std::ranges::mismatch(a.steps(), b.steps()).in1;
  return Path(std::vector<Step>(a.steps().begin(), end));
}

// What nodes keep for themselves: requests to destroy content, and the list of attachments.
bool is_of_nodes(const Event& event) {
  return std::ranges::any_of(paths_of(event), [](const Path& path) {
    return !path.is_root() && is_node_map(path.steps().front().key.contents());
  });
}

// Whether an event is undone, by what was said of it last.
class Standing {
 public:
  void add(const Event& by, const Undoing& undoing) {
    const Said said{by.time(), by.id(), undoing.undoes};
    const auto [at, is_first] = last_.emplace(undoing.event, said);
    if (!is_first && std::pair(at->second.time, at->second.by) < std::pair(said.time, said.by)) {
      at->second = said;
    }
  }
  bool is_undone(const Dot& event) const {
    const auto found = last_.find(event);
    return found != last_.end() && found->second.undoes;
  }

 private:
  struct Said {
    HybridTime time;
    Dot by;
    bool undoes;
  };
  std::map<Dot, Said> last_;
};

// All that touched the places of the event. What happened before anything that was undone since is
// in the document; the other events are told one by one.
Result<Past> past_of_places(const Archive& archive, const std::string& space, const Event& event,
                            const std::vector<Path>& places, Standing& standing) {
  const auto start = archive.start(space);
  auto ground = archive.ground(space, places, start ? start->clock : Clock());
  if (!ground.ok()) return std::move(ground).error();
  if (auto known = check_gaps(archive, space, ground->clock); !known.ok()) return known.error();
  Past past{common_place(places.front(), places.back()), std::move(ground->document), {}};
  std::vector<Dot> undone = {event.id()};
  auto status = for_each_touching(
      archive, space, places, false,
      [&](const EventPtr& other) {
        if (ground->clock.includes(other->id())) return true;
        if (const auto undoing = undoing_of(*other)) {
          standing.add(*other, *undoing);
          undone.push_back(undoing->event);
        }
        past.since.push_back(other);
        return true;
      },
      ground->chunk);
  if (!status.ok()) return std::move(status).error();
  const auto first = std::ranges::find_if(past.since, [&](const EventPtr& other) {
    return std::ranges::count(undone, other->id()) > 0;
  });
  for (auto other = past.since.begin(); other != first; ++other) {
    past.before.replay_at(**other, places);
  }
  past.since.erase(past.since.begin(), first);
  return past;
}

// Somebody's events, the newest first, with what is known by then of what was undone.
template <class Visit>
Status for_each_of(const Archive& archive, const std::string& space, std::string_view author,
                   std::span<const Path> places, Visit visit) {
  Standing standing;
  return for_each_touching(archive, space, places, true, [&](const EventPtr& event) {
    const auto undoing = undoing_of(*event);
    if (undoing) standing.add(*event, *undoing);
    if (event->author() != author || !affects(*event, places)) return true;
    return visit(event, undoing, standing);
  });
}

}  // namespace

Result<Undoable> undoable(const Archive& archive, const std::string& space, const EventPtr& event,
                          bool redo) {
  Undoable found{event, redo, {}, false};
  if (const auto undoing = undoing_of(*event)) {
    auto other = archive.event(space, undoing->event);
    if (!other.ok()) return std::move(other).error();
    if (!*other) {
      return make_error(ErrorCode::not_found,
                        "event " + undoing->event.full_name() +
                            ", which this event undid or redid, is unknown to this node",
                        "space " + space);
    }
    found.event = *std::move(other);
    found.redo = undoing->undoes;
  }
  if (found.event->is_redacted()) {
    return make_error(ErrorCode::expired,
                      "event " + found.event->id().full_name() +
                          " cannot be undone because some of what it wrote has since been erased",
                      "space " + space);
  }
  if (is_of_nodes(*found.event)) {
    return make_error(
        ErrorCode::invalid_argument,
        "event " + found.event->id().full_name() + " is an erasure request, which cannot be undone",
        "space " + space);
  }
  // That it is known what its writer had seen.
  auto before = version_before(archive, space, found.event->id());
  if (!before.ok()) return std::move(before).error();
  const std::vector<Path> places = places_to_revert(*found.event);
  if (places.empty()) return found;
  Standing standing;
  auto past = past_of_places(archive, space, *found.event, places, standing);
  if (!past.ok()) return std::move(past).error();
  found.is_so = standing.is_undone(found.event->id()) != found.redo;
  if (found.is_so) return found;
  past->seen = [&](const Event& other) {
    const auto seen = archive.seen(space, other.writer(), other.last());
    return seen.ok() ? *seen : Clock();
  };
  find_changes(*found.event, *past, found.redo);
  past->seen = {};
  found.pasts.push_back(*std::move(past));
  return found;
}

Result<EventPtr> last_done(const Archive& archive, const std::string& space,
                           std::string_view author, std::span<const Path> places) {
  EventPtr last;
  auto status = for_each_of(archive, space, author, places,
                            [&](const EventPtr& event, const auto& undoing, const Standing& all) {
                              if (undoing || all.is_undone(event->id()) || is_of_nodes(*event)) {
                                return true;
                              }
                              last = event;
                              return false;
                            });
  if (!status.ok()) return std::move(status).error();
  return last;
}

Result<EventPtr> last_undone(const Archive& archive, const std::string& space,
                             std::string_view author, std::span<const Path> places) {
  std::optional<Dot> last;
  auto status = for_each_of(archive, space, author, places,
                            [&](const EventPtr&, const auto& undoing, const Standing& all) {
                              if (!undoing) return false;
                              if (!undoing->undoes || !all.is_undone(undoing->event)) return true;
                              last = undoing->event;
                              return false;
                            });
  if (!status.ok()) return std::move(status).error();
  return last ? archive.event(space, *last) : Result<EventPtr>(EventPtr());
}

}  // namespace rejoin::node::history
