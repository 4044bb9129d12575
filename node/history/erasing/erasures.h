// Requests to destroy content, as every space keeps its own: below the map "rejoin.erasures", so
// that they reach whoever has the space, in the same event that removes what is there now.
//
//   /rejoin.erasures/<id>/place    SHA-256 of the place's key, and "/" and its depth
//                         version  causal token: what the request covers
//                         time     milliseconds since 1970
//                         author, note
//                         done/<member>  when it had done it
//
// The id names the first dot of the event.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "history/archive/archive.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/node/history.h"

namespace rejoin::node {

struct ErasureRequest {
  Erasure told;  // but for `open`
  history::Archive::Erasure erasure;
};

// Cheap: most spaces have none.
bool has_erasures(const Document& document);
// Those that can be read, by time, but for the ids in `without`.
std::vector<ErasureRequest> erasures_in(const std::string& space, const Document& document,
                                        const std::set<std::string>& without = {});

// Removes what is at `path`, and asks for the rest. `known` is the clock of the transaction's
// document. The id, or an error as Space::erase() says.
Result<std::string> ask_to_erase(Transaction& transaction, const std::string& space,
                                 const Clock& known, const Path& path, const Erasure& told);
Status say_erased(Transaction& transaction, const std::string& id, const std::string& member,
                  std::uint64_t time_millis);

}  // namespace rejoin::node
