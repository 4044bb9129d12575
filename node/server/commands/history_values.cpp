#include "doors/commands/history_values.h"

#include <nlohmann/json.hpp>

#include "doors/requests/named_path.h"
#include "rejoin/crdt/json.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::int64_t limit_max = 100'000;

json names_of(const std::vector<Dot>& dots) {
  json names = json::array();
  for (const Dot& dot : dots) names.push_back(dot.full_name());
  return names;
}

}  // namespace

Path place_of(Runtime& runtime, const std::string& space, JsonFields& fields) {
  auto path = NamedPath::parse(fields.string("path"));
  if (!path) {
    if (fields.ok()) fields.fail(path.error());
    return {};
  }
  if (!fields.ok() || path->is_typed()) return path->path();
  Path place = path->path();
  runtime.read(space, [&](const Document& document) {
    if (auto found = path->find(document)) place = *std::move(found);
  });
  return place;
}

json event_json(const EventPtr& event) {
  if (!event) return nullptr;
  return {{"event", event->id().full_name()},
          {"time_ms", event->time().millis()},
          {"author", event->author()},
          {"note", event->note()}};
}

json write_json(const Written& write) {
  json out{{"write", to_string(write.kind)}, {"path", write.path.to_string()}};
  switch (write.kind) {
    case Written::Kind::put:
      out["value"] = value_to_json(write.values.front());
      break;
    case Written::Kind::add:
      out["total"] = write.total;
      break;
    case Written::Kind::insert:
      if (write.values.empty()) {
        out["text"] = write.text;
      } else {
        for (const Value& value : write.values) out["values"].push_back(value_to_json(value));
      }
      break;
    case Written::Kind::erase: {
      Sequence count = 0;
      for (const Written::Range& range : write.erased) count += range.count;
      out["count"] = count;
      break;
    }
    case Written::Kind::move:
      out["element"] = write.element.full_name();
      break;
    case Written::Kind::destroyed:  // below that path
    case Written::Kind::remove:
    case Written::Kind::remove_below:
    case Written::Kind::reset:
      break;
  }
  if (write.kind != Written::Kind::remove_below && !write.replaced.empty()) {
    out["replaced"] = names_of(write.replaced);
  }
  return out;
}

std::int64_t limit_of(JsonFields& fields) {
  const std::int64_t limit = fields.integer("limit");
  if (fields.ok() && (limit < 1 || limit > limit_max)) {
    fields.fail(make_error(ErrorCode::out_of_range,
                           "\"limit\" must be between 1 and " + std::to_string(limit_max)));
  }
  return limit;
}

}  // namespace rejoin::node
