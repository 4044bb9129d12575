#include "network/traffic.h"

#include <algorithm>
#include <numeric>

#include "network/places.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t header_bytes = 52;  // IPv4, and TCP with timestamps
constexpr std::uint64_t segment_bytes = 1'500 - header_bytes;
constexpr Duration acknowledgement_delay = std::chrono::milliseconds(40);
// Of a new connection, each way.
constexpr std::uint64_t greeting_bytes = 440, greeting_segments = 7;
// As transport/src/zmq_sockets.cpp has them.
constexpr Duration keepalive_behind_nat = std::chrono::seconds(115);
constexpr Duration keepalive_elsewhere = std::chrono::minutes(15);

std::uint64_t framed(std::uint64_t bytes) {
  const std::uint64_t boxed = bytes + 33;
  return boxed + (boxed < 256 ? 2 : 9);
}

std::uint64_t segments_of(std::uint64_t bytes) {
  return (bytes + segment_bytes - 1) / segment_bytes;
}

}  // namespace

void LinkBytes::add(std::string_view kind, std::uint64_t bytes) {
  auto known = std::ranges::find_if(kinds, [&](const auto& one) { return one.first == kind; });
  if (known == kinds.end()) known = kinds.insert(known, {kind, 0});
  known->second += bytes;
}

std::uint64_t LinkBytes::sum() const { return std::reduce(days.begin(), days.end()); }

Traffic::Traffic(const Scenario& scenario)
    : duration_(scenario.duration), streams_(scenario.nodes.size()) {
  for (const Place& place : places_of(scenario)) is_mobile_.push_back(!place.provider.empty());
}

std::uint64_t Traffic::on_the_wire(std::uint64_t bytes) {
  return framed(bytes) + segments_of(framed(bytes)) * header_bytes;
}

void Traffic::count(Stream& stream, std::string_view kind, std::uint64_t bytes, Duration now) {
  if (bytes == 0) return;
  const auto day = static_cast<std::size_t>(std::min(now, duration_ - Duration(1)) / a_day);
  stream.carried.days.resize(day + 1);
  stream.carried.days[day] += bytes;
  stream.carried.add(kind, bytes);
  bytes_ += bytes;
}

void Traffic::keep_connected(NodePair link, Stream& out, Stream& back, Duration now) {
  const bool has_nat = is_mobile_[link.first] || is_mobile_[link.second];
  const Duration silence = now - std::max(out.sent_at, back.sent_at);
  const auto probes =
      static_cast<std::uint64_t>(silence / (has_nat ? keepalive_behind_nat : keepalive_elsewhere));
  for (Stream* stream : {&out, &back}) {
    const bool is_new = !std::exchange(stream->is_connected, true);
    count(*stream, frames_kind, is_new ? greeting_bytes : 0, now);
    count(*stream, headers_kind, (is_new ? greeting_segments : probes) * header_bytes, now);
  }
}

void Traffic::acknowledge(Stream& out, Duration now) {
  std::erase_if(out.to_acknowledge, [&](Duration came) {
    if (came > now) return false;
    const bool is_soon = now - came <= acknowledgement_delay;
    if (!is_soon || !out.answers_at_once) count(out, headers_kind, header_bytes, now);
    out.answers_at_once = is_soon;
    return true;
  });
}

void Traffic::sent(NodePair link, const char* kind, std::uint64_t bytes, Duration now,
                   Duration arrives) {
  Stream& out = streams_[link.first][link.second];
  Stream& back = streams_[link.second][link.first];
  keep_connected(link, out, back, now);
  acknowledge(out, now);
  if (std::exchange(out.sent_at, now) != now) {
    out.burst = 0;
    back.to_acknowledge.push_back(arrives);
  }
  const std::uint64_t before = segments_of(out.burst);
  const std::uint64_t after = segments_of(out.burst += framed(bytes));
  count(out, kind, bytes, now);
  count(out, frames_kind, framed(bytes) - bytes, now);
  count(out, headers_kind, (after - before) * header_bytes, now);
  // Every second segment is acknowledged at once.
  count(back, headers_kind, (after / 2 - before / 2) * header_bytes, now);
}

void Traffic::repeated(NodePair link, std::uint64_t packet_bytes, Duration now) {
  count(streams_[link.first][link.second], headers_kind, packet_bytes, now);
  count(streams_[link.second][link.first], headers_kind, header_bytes, now);
}

void Traffic::disconnected(NodePair link) {
  for (const auto& [from, to] : {link, NodePair(link.second, link.first)}) {
    const auto found = streams_[from].find(to);
    if (found != streams_[from].end()) found->second.is_connected = false;
  }
}

std::map<NodePair, LinkBytes> Traffic::links() const {
  std::map<NodePair, LinkBytes> all;
  for (NodeIndex from = 0; from < streams_.size(); ++from) {
    for (const auto& [to, stream] : streams_[from]) all[{from, to}] = stream.carried;
  }
  return all;
}

}  // namespace rejoin::simulation
