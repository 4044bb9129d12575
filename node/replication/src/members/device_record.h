// How a DeviceRecord is stored in devices_space (docs/internals/formats.md, "System spaces").
//
// Each write of `key` or `revoked` is accompanied by a register that describes it. The records that
// release 0.2.0 has stored lack these, and their revocations apply to every key of the name.
#pragma once

#include <cstdint>
#include <string>

#include "rejoin/crdt/types/map.h"
#include "rejoin/node/devices.h"

namespace rejoin::node::device_record {

struct Enrolment {
  std::string key;
  std::uint64_t serial = 0;
  std::string alias = {};
  std::string token_key = {};  // of the invitation
  bool has_predecessor = false;

  template <class Codec>
  void transcode(Codec& codec) {
    codec(key, serial, alias, token_key, has_predecessor);
  }
};

// Of concurrent enrolments, that with the highest serial counts. A revocation counts only if it
// names that enrolment's key or token.
DeviceRecord read(const MapView& stored);

Status write_invitation(MapRef record, const DeviceRecord::Invitation& invitation);
Status write_enrolment(MapRef record, Enrolment enrolment);
Status write_revocation(MapRef record, std::uint64_t wall_millis, bool is_removal);
Status write_link(MapRef record, const std::string& hub, const DeviceRecord::Link& link);
Status write_contact(MapRef record, const std::string& contact);
Status write_holdings(MapRef record, const DeviceRecord::Holdings& holdings);

}  // namespace rejoin::node::device_record
