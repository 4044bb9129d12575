#include "segments/segment_cache.h"

#include <algorithm>
#include <utility>

#include "segments/segments.h"

namespace rejoin {

SegmentCache::Scope::Scope(SegmentCache* cache, Mode mode) : cache_(cache) {
  if (cache_ != nullptr) before_ = std::exchange(cache_->mode_, mode);
}

SegmentCache::Scope::~Scope() {
  if (cache_ != nullptr) cache_->mode_ = before_;
}

SegmentCache::SegmentCache(Paging paging, const Writers& writers, Memos& memos)
    : paging_(std::move(paging)), writers_(writers), memos_(memos) {}

bool SegmentCache::exclude_readers() const {
  ReadGate* gate = paging_.cache->gate;
  return gate != nullptr && gate->exclude_others();
}

bool SegmentCache::are_readers_waiting() const {
  ReadGate* gate = paging_.cache->gate;
  return gate != nullptr && gate->are_others_waiting();
}

std::size_t SegmentCache::unsegmented_bytes_max() const {
  constexpr std::size_t bytes_min = 512;  // so that a segment has room for a run
  return std::max(paging_.cache->unit_bytes_max, bytes_min);
}

std::size_t SegmentCache::evict(std::size_t bytes) {
  std::size_t evicted = 0;
  for (std::size_t left = sequences_.size(); left > 0 && evicted < bytes; --left) {
    evicted += sequences_.front()->evict();
    sequences_.splice(sequences_.end(), sequences_, sequences_.begin());
  }
  return evicted;
}

void SegmentCache::confirm(std::uint64_t checkpoint) {
  durable_ = checkpoint;
  for (Segments* sequence : sequences_) {
    if (sequence->saved_in() == checkpoint) sequence->evict_removed();
  }
}

SegmentCache::Saved SegmentCache::take_saved() { return std::exchange(saved_, {}); }

}  // namespace rejoin
