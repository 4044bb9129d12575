#include "wire/routes.h"

#include <algorithm>

#include "wire/message.h"

namespace rejoin::transport {

std::uint64_t process_of(std::string_view bytes) {
  const Result<Message> message = decode(bytes);
  if (message.ok()) return message->incarnation;
  const bool is_other_version = message.error().code == ErrorCode::unsupported_version;
  return is_other_version ? process_of_other_version : any_process;
}

bool Routes::admit(Connection connection, const std::string& name, bool is_authorized,
                   std::string_view bytes) {
  if (!is_authorized) return false;
  const auto [claim, is_new] = claims_.try_emplace(connection, Claim{name});
  if (claim->second.knows_process) return true;
  std::vector<Entry>& entries = by_name_[claim->second.name];
  if (is_new) entries.push_back({connection, any_process});
  const std::uint64_t process = process_of(bytes);
  std::ranges::find(entries, connection, &Entry::connection)->process = process;
  claim->second.knows_process = process != any_process;
  return true;
}

void Routes::close(Connection connection) {
  const auto claim = claims_.extract(connection);
  if (claim.empty()) return;
  const auto entries = by_name_.find(claim.mapped().name);
  std::erase_if(entries->second,
                [&](const Entry& entry) { return entry.connection == connection; });
  if (entries->second.empty()) by_name_.erase(entries);
}

Routes::Route Routes::find(const std::string& name, std::uint64_t process,
                           std::uint64_t outgoing_process) const {
  const auto entries = by_name_.find(name);
  if (entries == by_name_.end()) return {};
  if (process == any_process) return {true, entries->second.back().connection};
  std::optional<Connection> own, unidentified;
  bool has_others = outgoing_process != any_process && outgoing_process != process;
  for (const Entry& entry : entries->second) {
    if (entry.process == process) {
      own = entry.connection;
    } else if (entry.process == any_process) {
      unidentified = entry.connection;
    } else {
      has_others = true;
    }
  }
  // Once the name is ambiguous, the outgoing connection may lead to any of its processes.
  if (own) return {!has_others || outgoing_process == process, own};
  return {true, unidentified};
}

}  // namespace rejoin::transport
