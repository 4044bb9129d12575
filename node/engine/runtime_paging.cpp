// Loading ahead of reads and transactions, and closing and repairing a space.
#include "engine/node_stopped.h"
#include "engine/runtime.h"

namespace rejoin::node {

Status Runtime::load(const std::string& space, std::span<const Path> paths, bool may_wait) {
  Prefetch prefetch;
  for (int round = 0;;) {
    {
      const auto core = core_.move();
      if (core.is_closing() || !core->has_space(space)) return {};
      const Document& document = core->document(space);
      core->trim_cache();
      do {
        if (round > 0) {
          const Result<bool> needs_more = prefetch.install(document);
          if (!needs_more) return needs_more.error();
          if (!*needs_more || round == Prefetch::rounds_max) return {};
        }
        ++round;
        prefetch = {};
        for (const Path& path : paths) prefetch.add(document, path);
      } while (prefetch.read_cached());
    }
    if (!may_wait) return make_error(ErrorCode::busy, "not cached");
    prefetch.read();
  }
}

Status Runtime::close_space(const std::string& name) {
  const auto core = core_.move();
  if (core.is_closing()) return node_stopped();
  Status closed = core->close_space(name);
  core.publish(false);
  return closed;
}

Status Runtime::repair_space(const std::string& name, const std::string& peer,
                             std::chrono::milliseconds timeout) {
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    if (Status begun = core->repair_space(name, peer, time_now()); !begun) return begun;
    core.publish(true);
  }
  const auto is_repaired = [&](const Core& core) {
    return core.has_space(name) && !core.is_repairing(name);
  };
  return wait_or_explain(name, is_repaired, timeout, [&] {
    return "the copy from '" + peer + "' is not complete; it continues in the background";
  });
}

}  // namespace rejoin::node
