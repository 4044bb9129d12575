// What the files of commands on sorted sets share.
#pragma once

#include <span>
#include <string_view>

#include "redis/collections/collection.h"

namespace rejoin::node::redis {

inline SortedSetView sorted_set_at(const Call& call, std::string_view key) {
  return call.read().sorted_set(call.key(key, KeyType::zset).name());
}

// With scores, the array is flat in RESP2 and consists of pairs in RESP3.
void reply_scored(Call& call, std::span<const ScoredMember> members, bool with_scores);
// Also reports the event, and removes the key if it has become empty.
void remove_scored(Call& call, const Key& key, std::span<const ScoredMember> members,
                   std::string_view event);
// Replaces the key that is the first argument, and replies with the number of members.
void store_scored(Call& call, std::span<const ScoredMember> members);

}  // namespace rejoin::node::redis
