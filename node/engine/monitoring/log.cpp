#include "engine/monitoring/log.h"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <array>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "rejoin/node/plain_text.h"
#include "rejoin/node/time_text.h"

namespace rejoin::node {
namespace {

static_assert(log_trace == spdlog::level::trace && log_info == spdlog::level::info &&
              log_warn == spdlog::level::warn && log_error == spdlog::level::err);
constexpr std::array level_names = {"trace", "debug", "info", "warn", "error"};

std::uint64_t millis_of(std::chrono::system_clock::time_point time) {
  return static_cast<std::uint64_t>(
      std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count());
}

std::string json_line(const std::string& node_name, const LogEntry& entry) {
  nlohmann::ordered_json line{{"time", time_text(millis_of(entry.time))},
                              {"level", level_names[static_cast<std::size_t>(entry.level)]},
                              {"node", node_name},
                              {"event", entry.event}};
  if (!entry.space.empty()) line["space"] = entry.space;
  if (!entry.peer.empty()) line["peer"] = entry.peer;
  line["message"] = entry.message;
  return line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

struct Telling {
  int level;
  const char* event;
  const char* words;  // empty: says it otherwise
};

Telling telling_of(Notice::Kind kind) {
  switch (kind) {
    case Notice::Kind::divergence:
      return {log_error, "divergence", "state diverged despite equal clocks"};
    case Notice::Kind::repaired:
      return {log_warn, "repaired", "adopted the peer's state"};
    case Notice::Kind::storage_failed:
      return {log_error, "storage_failed", "a write to the store failed and will be retried"};
    case Notice::Kind::replica_id_changed:
      return {log_warn, "replica_id_changed", "switched to a new replica id"};
    case Notice::Kind::clock_ahead:
      return {log_warn, "clock_ahead", "clock skew detected"};
    case Notice::Kind::clock_right:
      return {log_info, "clock_right", "clock skew resolved"};
    case Notice::Kind::malformed_message:
      return {log_warn, "malformed_message", "dropped a malformed message"};
    case Notice::Kind::rejected:
      return {log_warn, "rejected", "peer rejected"};
    case Notice::Kind::disk_copied:
      return {log_error, "disk_copied", "two nodes share a data directory"};
    case Notice::Kind::never_matches:
      return {log_error, "never_matches", "anti-entropy does not converge"};
    case Notice::Kind::name_doubled:
      return {log_error, "name_doubled", "duplicate node name"};
    case Notice::Kind::space_opened:
      return {log_info, "space_opened", "opened a space"};
    case Notice::Kind::member_suspected:
      return {log_info, "member_suspected", "member suspected dead"};
    case Notice::Kind::member_dead:
      return {log_warn, "member_dead", "member declared dead"};
    case Notice::Kind::member_alive:
      return {log_info, "member_alive", "member is alive again"};
    case Notice::Kind::peer_up:
      return {log_info, "peer_up", ""};
    case Notice::Kind::peer_down:
      return {log_info, "peer_down", ""};
    case Notice::Kind::changed:
      return {log_trace, "changed", ""};
    case Notice::Kind::progress:
      break;
  }
  return {log_trace, "progress", ""};
}

}  // namespace

OperatorLog::OperatorLog(const std::string& node_name, const std::string& level_name,
                         const std::string& format)
    : logger_(std::make_shared<spdlog::logger>(node_name,
                                               std::make_shared<spdlog::sinks::stderr_sink_mt>())),
      as_json_(format == "json") {
  logger_->set_pattern(as_json_ ? "%v" : "%Y-%m-%d %H:%M:%S.%e %l %n: %v");
  logger_->flush_on(spdlog::level::warn);
  set_level(level_name);
}

void OperatorLog::operator()(const LogEntry& entry) const {
  const auto level = static_cast<spdlog::level::level_enum>(entry.level);
  if (!logger_->should_log(level)) return;
  logger_->log(entry.time, spdlog::source_loc{}, level,
               plain_text(as_json_ ? json_line(logger_->name(), entry) : entry.message));
}

bool OperatorLog::is_enabled(int level) const {
  return logger_->should_log(static_cast<spdlog::level::level_enum>(level));
}

void OperatorLog::set_level(const std::string& level_name) {
  logger_->set_level(spdlog::level::from_str(level_name));
}

LogEntry log_entry(const Notice& notice) {
  const Telling telling = telling_of(notice.kind);
  LogEntry entry{telling.level, telling.event, telling.words, notice.space, notice.peer};
  if (notice.kind == Notice::Kind::peer_up) {
    entry.message = "peer " + notice.peer + " is up";
  } else if (notice.kind == Notice::Kind::peer_down) {
    entry.message = "peer " + notice.peer + " is unreachable";
  } else {
    if (!notice.peer.empty()) entry.message += ", peer " + notice.peer;
    if (!notice.space.empty()) entry.message += ", space " + notice.space;
    if (!notice.detail.empty()) entry.message += ": " + notice.detail;
  }
  return entry;
}

}  // namespace rejoin::node
