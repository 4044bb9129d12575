// Loading ahead of reads and transactions.
#include "engine/runtime.h"

namespace rejoin::node {

Status Runtime::load(const std::string& space, std::span<const Path> paths, bool may_wait) {
  Prefetch prefetch;
  SpacePin awake;  // a prefetch belongs to one document
  for (int round = 0;;) {
    {
      const auto core = core_.move();
      if (core.is_closing()) return {};
      REJOIN_TRY(core.wake(space));
      if (!core->is_awake(space)) return {};
      awake = core->pin(space);
      const Document& document = core->document(space);
      core->trim_cache();
      const CacheLookups::Lookup lookup(cache_lookups_, *core, CacheLookups::Count::misses_only);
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

}  // namespace rejoin::node
