// The attachment protocol of one node (docs/internals/attachments.md). One thread at a time may use
// it, without holding the core's lock.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "attachments/space_sync.h"

namespace rejoin::node::attachments {

class Sync {
 public:
  Sync(Host& host, CoreOptions options, std::vector<AttachmentRule> rules, Limits limits = {})
      : host_(host),
        options_(std::move(options)),
        rules_(std::move(rules)),
        limits_(limits),
        responder_(host) {}

  // Runs `work` on a space, which is woken and opened if necessary, and stays awake until its
  // work is done. While it is awake, the host must pass every change of its catalog to
  // SpaceSync::changed(). A wake counts as a change of the root.
  Status with_space(const std::string& name, const std::function<void(SpaceSync&)>& work);
  void close(const std::string& name);
  // Returns false if the space is awake, or has work. Otherwise it is closed.
  bool close_if_dormant(const std::string& name);
  // Calls SpaceSync::retry() for these spaces, a few at a time.
  void retry(const std::vector<std::string>& names);
  void receive(const AttachmentMessage& message);
  void set_frozen(bool is_frozen);

  void tick();
  Micros deadline() const;

 private:
  struct Open {
    std::unique_ptr<SpaceSync> space;
    Micros due = never;
    SpacePin pin = {};  // until it has rested
    Micros rest_at{0};
  };
  Micros linger() const;
  Status keep_awake(Open& open);
  void tick_space(const std::string& name);
  void retry_some();
  void reschedule(const std::string& name, Open& open);

  Host& host_;
  const CoreOptions options_;
  const std::vector<AttachmentRule> rules_;
  const Limits limits_;
  std::map<std::string, Open> spaces_;
  std::set<std::pair<Micros, std::string>> schedule_;
  std::set<std::string> to_retry_;
  Micros retry_at_{0};
  Responder responder_;
  bool is_frozen_ = false;
};

}  // namespace rejoin::node::attachments
