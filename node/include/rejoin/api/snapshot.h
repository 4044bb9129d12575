// What a callback of Space::read() sees.
#pragma once

#include <string>

#include "rejoin/api/causal_token.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin {
class Document;
}

namespace rejoin::node {

// The state of a space at one moment. It contains whole transactions only, and does not change. It
// and its views are valid until the callback returns; using a view later aborts with a message.
class Snapshot {
 public:
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  ~Snapshot() = default;

  // Returns the root map of the space.
  MapView root() const;
  // Returns the token of exactly this state. It may leave the callback.
  CausalToken token() const;
  // For functions that take a Document, such as the constructor of agent::SessionView.
  operator const Document&() const { return document_; }

 private:
  friend class Space;
  Snapshot(const std::string& space, const Document& document)
      : space_(space), document_(document) {}

  const std::string& space_;
  const Document& document_;
};

}  // namespace rejoin::node
