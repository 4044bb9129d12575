// Tells all parts, and their tables, when a space or a peer begins or ends.
#pragma once

#include <vector>

namespace rejoin::node {

class SpaceReplica;
struct Peer;

// A part overrides these for state that is not in a table (tables.h).
class Listener {
 public:
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  virtual ~Listener() = default;

  virtual void on_open(const SpaceReplica& /*space*/) {}
  virtual void on_close(const SpaceReplica& /*space*/) {}
  // The peer has taken a slot, which another one may have had before.
  virtual void on_add(const Peer& /*peer*/) {}
  // Everything that is known about the peer's process is void.
  virtual void on_reset(const Peer& /*peer*/) {}

 protected:
  Listener() = default;
};

class Lifecycle {
 public:
  void add_part(Listener& part) { parts_.push_back(&part); }
  void add_table(Listener& table) { tables_.push_back(&table); }

  void open(const SpaceReplica& space) const { tell(&Listener::on_open, space); }
  void close(const SpaceReplica& space) const { tell(&Listener::on_close, space); }
  void add(const Peer& peer) const { tell(&Listener::on_add, peer); }
  void reset(const Peer& peer) const { tell(&Listener::on_reset, peer); }

 private:
  // Tables come last, so that a part can still read what they are about to drop.
  template <class Subject>
  void tell(void (Listener::*event)(const Subject&), const Subject& subject) const {
    for (Listener* part : parts_) (part->*event)(subject);
    for (Listener* table : tables_) (table->*event)(subject);
  }

  std::vector<Listener*> parts_;
  std::vector<Listener*> tables_;
};

}  // namespace rejoin::node
