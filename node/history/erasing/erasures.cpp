#include "history/erasing/erasures.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "host/hosting.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/node/space.h"

namespace rejoin::node {
namespace {

std::string text_of(const MapView& map, std::string_view name) {
  const auto value = map.reg(name).get();
  return value && value->is_string() ? std::string(value->as_string()) : std::string();
}

std::uint64_t number_of(const MapView& map, std::string_view name) {
  const auto value = map.reg(name).get();
  return value && value->is_integer() ? static_cast<std::uint64_t>(value->as_integer()) : 0;
}

Status check_place(const Path& path) {
  const auto is_named = [](const Step& step) { return step.key.is_string(); };
  const bool below_maps =
      std::ranges::all_of(path.parent().steps(), [](const Step& s) { return s.type == Type::map; });
  if (path.is_root() || !below_maps || !std::ranges::all_of(path.steps(), is_named)) {
    return make_error(
        ErrorCode::invalid_argument,
        "only a map entry whose ancestors are all maps can be erased; erase the enclosing entry",
        path.to_string());
  }
  if (path.steps().front().key.as_string() == erasures_map) {
    return make_error(ErrorCode::invalid_argument, "erasure requests cannot be erased",
                      path.to_string());
  }
  return {};
}

// What clients were given of it, and may ask for again.
Status remove_from_results(MapRef root, const Path& path) {
  MapRef calls = root.map(calls_map);
  const std::string_view name = path.steps().back().key.as_string();
  for (const Child& client : calls.children()) {
    if (!MapView(calls).map(client.name).at(path.parent()).contains(name, Type::map)) continue;
    if (auto gone = calls.map(client.name).at(path.parent()).remove(name, Type::map); !gone)
      return gone;
  }
  return {};
}

}  // namespace

bool has_erasures(const Document& document) {
  return document.root().contains(erasures_map, Type::map);
}

std::vector<ErasureRequest> erasures_in(const std::string& space, const Document& document,
                                        const std::set<std::string>& without) {
  std::vector<ErasureRequest> requests;
  const MapView all = document.root().map(erasures_map);
  for (const Child& child : all.children()) {
    if (without.contains(child.name)) continue;
    const MapView one = all.map(child.name);
    const auto place = HiddenPlace::parse(text_of(one, "place"));
    const auto version = CausalToken::parse(text_of(one, "version"));
    if (child.type != Type::map || !place || !version || version->space() != space) continue;
    ErasureRequest request;
    request.told = {
        child.name, number_of(one, "time"), text_of(one, "author"), text_of(one, "note"), {}, {}};
    const MapView done = one.map("done");
    for (const Child& member : done.children()) {
      request.told.done.emplace(member.name, number_of(done, member.name));
    }
    request.erasure = {child.name, *place, version->clock(),
                       HybridTime::from_millis(request.told.time_millis)};
    requests.push_back(std::move(request));
  }
  std::ranges::stable_sort(requests, {},
                           [](const ErasureRequest& request) { return request.told.time_millis; });
  return requests;
}

Result<std::string> ask_to_erase(Transaction& transaction, const std::string& space,
                                 const Clock& known, const Path& path, const Erasure& told) {
  if (auto fits = check_place(path); !fits) return fits.error();
  if (path.steps().front().key.contents() == held_map) {
    return make_error(ErrorCode::invalid_argument,
                      "this name is reserved for internal use; discard a held write instead",
                      path.to_string());
  }
  const Dot dot = transaction.root().next_dot();
  Clock version = known;
  version.advance(dot);
  const Step& last = path.steps().back();
  remove_expiries_at_once(transaction);  // a kept expiry would retain the name
  MapRef parent = transaction.root().at(path.parent());
  if (auto removed = parent.remove(last.key.as_string()); !removed) {
    return removed.error();
  }
  if (auto gone = remove_from_results(transaction.root(), path); !gone) return gone.error();
  if (auto gone = erase_from_held_writes(transaction, path); !gone) return gone.error();
  std::string id = dot.full_name();
  MapRef request = transaction.root().map(erasures_map).map(id);
  const std::pair<std::string_view, Value> fields[] = {
      {"place", Value(HiddenPlace::of_name(path).to_string())},
      {"version", Value(CausalToken(space, version).to_string())},
      {"time", Value(static_cast<std::int64_t>(told.time_millis))},
      {"author", Value(told.author)},
      {"note", Value(told.note)}};
  for (const auto& [name, value] : fields) {
    if (auto set = request.reg(name).set(value); !set) return set.error();
  }
  return id;
}

Status say_erased(Transaction& transaction, const std::string& id, const std::string& member,
                  std::uint64_t time_millis) {
  MapRef request = transaction.root().map(erasures_map).map(id);
  return request.map("done").reg(member).set(Value(static_cast<std::int64_t>(time_millis)));
}

}  // namespace rejoin::node
