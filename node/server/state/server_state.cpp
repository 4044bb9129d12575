#include "server/state/server_state.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>

#include "server/requests/request_limits.h"

namespace rejoin::node {

Status ServerState::reload(const NodeOptions& options) {
  if (Status loaded = credentials_.load_certificates(); !loaded) return loaded;
  set_access(options.access);
  encrypts_backups_ = !options.backup.encryption_secret.empty();
  return {};
}

void ServerState::set_access(const std::vector<AccessRule>& rules) {
  credentials_.set_rules(rules);
  engine_.report_health(credentials_.health());
  wake_connections_();
}

bool ServerState::log_out(std::string_view token) {
  const bool has_ended = tokens_.log_out(token);
  if (has_ended) wake_connections_();
  return has_ended;
}

Deadline ServerState::refresh_credentials() {
  const std::uint64_t rules_version = tokens_.version();
  credentials_.refresh();
  engine_.report_health(credentials_.health());
  if (tokens_.version() != rules_version) wake_connections_();
  return steady_now() + Credentials::refresh_interval;
}

std::string ServerState::metrics() const {
  prometheus::MetricFamily refused{"rejoin_access_refused_total",
                                   "Requests that were denied access, by reason.",
                                   prometheus::MetricType::Counter,
                                   {}};
  for (const std::uint64_t count : tokens_.refusals()) {
    prometheus::ClientMetric metric;
    metric.label.push_back({"reason", access_refusal_names[refused.metric.size()]});
    metric.counter.value = static_cast<double>(count);
    refused.metric.push_back(std::move(metric));
  }
  prometheus::MetricFamily expiry{
      "rejoin_tls_certificate_expiry_timestamp_seconds",
      "Unix time at which the certificate that a listener serves expires. Absent without TLS.",
      prometheus::MetricType::Gauge,
      {}};
  for (const auto& [listener, validity] : credentials_.validities()) {
    prometheus::ClientMetric& metric = expiry.metric.emplace_back();
    metric.label.push_back({"listener", listener});
    metric.gauge.value = static_cast<double>(validity.not_after.time_since_epoch().count());
  }
  const prometheus::Serializer& serializer = prometheus::TextSerializer();
  return node_.metrics() + serializer.Serialize({refused, expiry});
}

// Parsed and written, a request of small values takes some fifty times its size.
std::size_t ServerState::request_bytes_max() const {
  const std::size_t affordable = options_.memory_max == 0 ? SIZE_MAX : options_.memory_max / 256;
  return std::min(node::request_bytes_max, affordable);
}

void ServerState::flush_after_turn(Connection& connection, const Space& space) {
  if (connection.has_after_turn()) return;
  connection.after_turn([written = space]() mutable { written.flush(); });
}

void ServerState::on_stop_request(std::function<void()> handler) {
  const std::lock_guard guard(stop_mutex_);
  stop_handler_.swap(handler);  // the previous one is destroyed after the lock is released
}

bool ServerState::request_stop() {
  const std::lock_guard guard(stop_mutex_);
  if (stop_handler_) stop_handler_();
  return stop_handler_ != nullptr;
}

}  // namespace rejoin::node
