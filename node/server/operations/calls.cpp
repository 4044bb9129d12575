#include "server/operations/calls.h"

#include <algorithm>
#include <charconv>
#include <functional>

#include "rejoin/crdt/clock_doubt.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::node {
namespace {

constexpr std::size_t calls_forgotten_at_once = 10'000;

void recall_results(const MapView& mirror, OperationResults& results) {
  for (const auto& [name, type] : mirror.children()) {
    if (type == Type::map) recall_results(mirror.map(name), results);
    std::size_t index = results.size();
    std::from_chars(name.data(), name.data() + name.size(), index);
    if (type != Type::reg || index >= results.size()) continue;
    if (auto value = parse_json(mirror.reg(name).get()->contents()))
      results[index].value = *std::move(value);
  }
}

Status remember_results(MapRef calls, const std::string& client, const OperationResults& results) {
  if (calls.contains(client, Type::map)) {
    if (auto removed = calls.remove(client, Type::map); !removed) return removed;
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    MapRef map = calls.map(client);
    for (const Step& step : results[i].source.steps()) {
      map = map.map(step.key.contents());
      if (step.type != Type::map) break;
    }
    if (auto set = map.reg(std::to_string(i)).set(json_text(results[i].value)); !set) return set;
  }
  return {};
}

std::int64_t written_ms(const RegisterView& cell) {
  return static_cast<std::int64_t>(
      std::ranges::max(cell.siblings(), {}, &Sibling::time).time.millis());
}

std::int64_t called_ms(const RegisterView& cell) {
  std::int64_t latest = written_ms(cell);
  for (const Sibling& last : cell.siblings()) {
    Reader in(last.value.contents());
    (void)in.zigzag();
    (void)in.varint();
    if (!in.at_end()) latest = std::max(latest, in.zigzag());
  }
  return latest;
}

// O(clients), so a few times an hour.
Status forget_old_clients(MapRef calls, std::int64_t now_ms) {
  RegisterRef looked = calls.reg("", Type::multi_register);
  if (looked.exists() && std::abs(now_ms - written_ms(looked)) < calls_kept_for.count() / 8)
    return {};
  std::vector<std::pair<std::int64_t, std::string>> clients;
  for (const auto& [name, type] : calls.children()) {
    if (type == Type::reg) clients.emplace_back(called_ms(calls.reg(name)), name);
  }
  std::ranges::sort(clients);
  const std::int64_t kept_from = now_ms - (clock_doubt(calls).ahead + calls_kept_for).count();
  for (std::size_t i = 0; i + calls_kept_min < clients.size(); ++i) {
    if (clients[i].first >= kept_from) break;
    if (i == calls_forgotten_at_once) return {};  // the next new client goes on
    for (const Type type : {Type::reg, Type::map}) {
      if (auto removed = calls.remove(clients[i].second, type); !removed) return removed;
    }
  }
  return looked.set(Value());
}

}  // namespace

Call call_of(const nlohmann::json& once) {
  static const Shape shape = named_shape("call");
  const Fields fields(once, shape, {"once"});
  Call call{fields.text("client"), fields.integer("number")};
  if (!call.client.empty() && call.client.size() <= client_bytes_max) return call;
  fields.fail("client", "must be 1 to 64 bytes long");
}

Result<std::optional<DoneCall>> recall(const MapView& root, const Call& call) {
  const MapView calls = root.map(calls_map);
  std::optional<DoneCall> done;
  for (const Sibling& last : calls.reg(call.client).siblings()) {
    Reader in(last.value.contents());
    const std::int64_t number = in.zigzag();
    const std::uint64_t results = in.varint_at_most(limits::event_effects_max);
    if (!in.ok() || number < call.number) continue;
    if (number > call.number) {
      return make_error(
          ErrorCode::expired,
          "only a client's latest write can be retried; its number is " + std::to_string(number),
          "client " + call.client);
    }
    done = DoneCall{last.dot, OperationResults(results)};
    recall_results(calls.map(call.client), done->results);
  }
  return done;
}

Status remember(MapRef root, const Call& call, const OperationResults& results,
                std::int64_t now_ms) {
  MapRef calls = root.map(calls_map);
  if (auto kept = remember_results(calls, call.client, results); !kept) return kept;
  std::string bytes;
  Writer out(bytes);
  out.zigzag(call.number);
  out.varint(results.size());
  const auto behind = clock_doubt(root).behind.value_or(std::chrono::milliseconds(0));
  if (behind.count() > 0) out.zigzag(now_ms + behind.count());
  RegisterRef last = calls.reg(call.client);
  if (!last.exists()) {
    if (auto forgotten = forget_old_clients(calls, now_ms); !forgotten) return forgotten;
  }
  return last.set(Value::bytes(bytes));
}

}  // namespace rejoin::node
