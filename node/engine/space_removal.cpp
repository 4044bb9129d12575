// Removing a subtree that may not fit into memory.
#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/named_path.h"
#include "engine/runtime.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::node {
namespace {

constexpr std::size_t children_per_commit = 128;

class StepwiseRemoval {
 public:
  StepwiseRemoval(Space& space, const CommitOptions& options, std::chrono::milliseconds timeout)
      : space_(space),
        options_(options),
        deadline_(steady_now() + std::min(timeout, longest_wait)) {}

  // Throws LoadError.
  Status remove(const Path& path) {
    if (path.type() == Type::map) REJOIN_TRY(remove_children(path));
    std::string position;
    for (bool is_gone = false; !is_gone;) {
      REJOIN_TRY(commit(std::span(&path, 1),
                        [&](MapRef parent, std::string_view name, Type type) -> Status {
                          REJOIN_TRY_ASSIGN(is_gone, remove_part(parent, name, type, position));
                          return {};
                        }));
    }
    return {};
  }

  const Receipt& receipt() const { return receipt_; }

 private:
  Status remove_children(const Path& map) {
    for (std::optional<Child> last;;) {
      std::vector<Child> children;
      space_.read([&](const Document& document) {
        const std::string from = last ? last->name : "";
        children = children_from(document.root().at(map), "", from, children_per_commit);
      });
      std::erase_if(children, [&](const Child& child) { return last && child.name <= last->name; });
      if (children.empty()) return {};
      last = children.back();
      std::vector<Path> paths;
      paths.reserve(children.size());
      for (const auto& [name, type] : children) paths.push_back(map.child(type, Value(name)));
      if (Status removed = remove_some(paths); !removed) return removed;
    }
  }

  Status remove_some(std::span<const Path> paths) {
    Status removed = commit(paths, [](MapRef parent, std::string_view name, Type type) {
      return parent.remove(name, type);
    });
    if (removed || removed.error().code != ErrorCode::limit_exceeded) return removed;
    if (paths.size() == 1) return remove(paths.front());
    removed = remove_some(paths.first(paths.size() / 2));
    return removed ? remove_some(paths.subspan(paths.size() / 2)) : removed;
  }

  Status commit(std::span<const Path> paths,
                const std::function<Status(MapRef, std::string_view, Type)>& remove_child) {
    if (time_left().count() == 0) {
      return make_error(ErrorCode::timeout,
                        "only a part was removed; repeat the command for the rest", space_.name());
    }
    auto committed = space_.transact(paths, options_, [&](Transaction& transaction) -> Status {
      for (const Path& path : paths) {
        REJOIN_TRY(remove_child(transaction.root().at(path.parent()),
                                path.steps().back().key.contents(), path.type()));
      }
      return {};
    });
    if (!committed) return committed.error();
    receipt_ = *std::move(committed);
    return receipt_.wait_durable(time_left());
  }

  std::chrono::milliseconds time_left() const {
    using std::chrono::milliseconds;
    return std::max(milliseconds(0), std::chrono::ceil<milliseconds>(deadline_ - steady_now()));
  }

  Space& space_;
  const CommitOptions& options_;
  const std::chrono::steady_clock::time_point deadline_;
  Receipt receipt_;
};

}  // namespace

Result<Receipt> Space::remove_in_steps(const Path& path, const CommitOptions& options,
                                       std::chrono::milliseconds timeout) {
  if (path.is_root() || !is_below_maps(path) || !path.steps().back().key.is_string()) {
    return make_error(ErrorCode::invalid_argument,
                      "the path must name an entry whose ancestors are all maps", path.to_string());
  }
  if (is_hidden(path.steps()) || is_node_map(path.steps().front().key.contents())) {
    return make_error(ErrorCode::invalid_argument, "this path is reserved for internal use",
                      path.to_string());
  }
  StepwiseRemoval removal(*this, options, timeout);
  Status removed;
  const Status loaded = catch_load_error([&] { removed = removal.remove(path); });
  if (!loaded || !removed) return (loaded ? removed : loaded).error();
  return removal.receipt();
}

}  // namespace rejoin::node
