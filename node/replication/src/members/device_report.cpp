#include "members/device_report.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/node/devices.h"
#include "wire/message.h"

namespace rejoin::node {

std::string DeviceReport::Problem::describe() const {
  switch (kind) {
    case Kind::storage:
      return "it cannot write to its disk, which may be full";
    case Kind::clock:
      return "it doubts its clock";
    case Kind::memory:
      return "it has too little memory to receive '" + space + "'";
    case Kind::unreplicated:
      return "it has data in '" + space + "', which this hub does not replicate for it";
    case Kind::attachments:
      return "it lacks attachments of '" + space + "'";
    case Kind::held:
      return "it holds values of '" + space +
             "' that the hubs do not have; run `rejoin held list` on the device";
    case Kind::disk_space:
      return "it has too little free disk space to receive '" + space + "'";
  }
  return "it reports a problem that this release does not know";
}

std::string DeviceReport::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.varint(version);
  out.fixed64(permissions);
  out.varint(problems.size());
  for (const Problem& problem : problems) {
    out.u8(static_cast<std::uint8_t>(problem.kind));
    out.bytes(problem.space);
  }
  out.varint(attachments.size());
  for (const std::uint64_t id : attachments) out.fixed64(id);
  for (const auto& [space, requests] : erased) {
    const std::size_t before = bytes.size();
    out.bytes(space);
    requests.encode(out);
    if (bytes.size() >= transport::device_report_bytes_max) bytes.resize(before);
  }
  out.bytes("");
  return bytes;
}

// Ignores trailing bytes, so that later releases can add fields.
std::optional<DeviceReport> DeviceReport::decode(std::string_view bytes) {
  Reader in(bytes);
  DeviceReport report;
  report.version = in.varint();
  report.permissions = in.fixed64();
  report.problems.resize(in.varint_at_most(problems_max));
  for (Problem& problem : report.problems) {
    problem.kind = static_cast<Problem::Kind>(in.u8());
    problem.space = in.bytes(transport::name_bytes_max);
    if (!problem.space.empty() && !transport::is_valid_name(problem.space)) return std::nullopt;
  }
  report.attachments.resize(in.varint_at_most(reported_attachments_max));
  for (std::uint64_t& id : report.attachments) id = in.fixed64();
  std::ranges::sort(report.attachments);
  for (;;) {
    const std::string space(in.bytes(transport::name_bytes_max));
    if (space.empty()) return in.ok() ? std::optional(std::move(report)) : std::nullopt;
    Result<Clock> requests = Clock::decode(in);
    if (!requests) return std::nullopt;
    report.erased[space] = *std::move(requests);
  }
}

}  // namespace rejoin::node
