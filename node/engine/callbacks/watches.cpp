#include "engine/callbacks/watches.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace rejoin::node {

// Its callback's function owns it too, until it is cancelled.
struct Watches::Watcher {
  // Beyond this, the watched path stands for all pending ones.
  static constexpr std::size_t pending_paths_max = 1000;

  // Returns whether it is the first pending path.
  bool add_pending(const Path& changed) {
    if (!path.covers(changed) && !path.path().starts_with(changed)) return false;
    const std::lock_guard guard(mutex);
    const bool is_first = pending.empty();
    if (pending.size() >= pending_paths_max) pending = {path.enclosing()};
    pending.insert(changed);
    return is_first;
  }

  ChangeNotice take_notice() {
    const std::lock_guard guard(mutex);
    ChangeNotice notice{space, {pending.begin(), pending.end()}};
    pending.clear();
    return notice;
  }

  std::string space;
  NamedPath path;
  std::uint64_t number = 0;  // in the order of registration
  CallbackThreads::CallbackPtr callback;
  std::mutex mutex;
  std::set<Path> pending;
};

Watches::WatcherPtr Watches::add(const std::string& space, NamedPath path, OnChange on_change) {
  auto watcher = std::make_shared<Watcher>();
  watcher->space = space;
  watcher->path = std::move(path);
  const std::lock_guard guard(mutex_);
  if (is_closed_) return watcher;
  WatchedSpace& watched = spaces_[space];
  watcher->number = ++watchers_added_;
  watcher->callback = CallbackThreads::make_callback(
      {CallbackThreads::Kind::watch, space},
      [watcher, on_change = std::move(on_change)] {
        // A call may have taken the first paths of a change, and so have been scheduled again.
        if (const ChangeNotice notice = watcher->take_notice(); !notice.paths.empty()) {
          on_change(notice);
        }
      },
      watched.group);
  watched.places[as_name(watcher->path.path())].insert(watcher);
  return watcher;
}

void Watches::remove(const WatcherPtr& watcher) {
  if (!watcher->callback) return;
  std::unique_lock lock(mutex_);
  if (const auto space = spaces_.find(watcher->space); space != spaces_.end()) {
    auto& places = space->second.places;
    const auto place = places.find(as_name(watcher->path.path()));
    place->second.erase(watcher);
    if (place->second.empty()) places.erase(place);
    if (places.empty()) space->second.pin.reset();
  }
  lock.unlock();
  threads_.cancel(watcher->callback);
}

void Watches::close() {
  std::unique_lock lock(mutex_);
  is_closed_ = true;
  const std::map<std::string, WatchedSpace> spaces = std::exchange(spaces_, {});
  lock.unlock();
  for (const auto& [name, space] : spaces) {
    for (const auto& [path, watchers] : space.places) {
      for (const WatcherPtr& watcher : watchers) threads_.cancel(watcher->callback);
    }
  }
}

void Watches::pin(const std::string& space, SpacePin pin) {
  const std::lock_guard guard(mutex_);
  if (const auto found = spaces_.find(space); found != spaces_.end())
    found->second.pin = std::move(pin);
}

bool Watches::is_watched(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  const auto found = spaces_.find(space);
  return found != spaces_.end() && !found->second.places.empty();
}

void Watches::changed(const std::string& space, const std::vector<Path>& paths) {
  const std::lock_guard guard(mutex_);
  const auto found = spaces_.find(space);
  if (found == spaces_.end() || found->second.places.empty()) return;
  const auto& places = found->second.places;
  std::vector<Watcher*> woken;
  for (const Path& path : paths) {
    const auto notify = [&](const std::set<WatcherPtr>& watchers) {
      for (const WatcherPtr& watcher : watchers) {
        if (watcher->add_pending(path)) woken.push_back(watcher.get());
      }
    };
    const auto notify_at = [&](const Path& watched) {
      if (const auto place = places.find(watched); place != places.end()) notify(place->second);
    };
    for (auto place = places.lower_bound(path);
         place != places.end() && place->first.starts_with(path); ++place) {
      notify(place->second);
    }
    for (Path above = path; !above.is_root();) {
      if (above.type() != Type::map) notify_at(as_name(above));
      notify_at(above = above.parent());
    }
  }
  std::ranges::sort(woken, {}, &Watcher::number);
  for (const Watcher* watcher : woken) threads_.schedule(watcher->callback);
}

}  // namespace rejoin::node
