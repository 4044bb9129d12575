#include "members/device_record.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "common/field_codec.h"
#include "rejoin/crdt/types/flag.h"
#include "rejoin/crdt/types/register.h"
#include "wire/message.h"

namespace rejoin::node::device_record {
namespace {

constexpr char key_field[] = "key";
constexpr char enrolment_field[] = "enrolment";
constexpr char revoked_field[] = "revoked";
constexpr char revocation_field[] = "revocation";
constexpr char invitation_field[] = "invitation";
constexpr char contact_field[] = "contact";
constexpr char links_field[] = "links";  // by hub: the time, negative for a disconnection
constexpr char holdings_field[] = "holdings";

struct Revocation {
  Dot flag;  // the write of `revoked` that it describes
  std::string key;
  std::string token_key;
  std::uint64_t millis = 0;
  bool is_removal = false;

  template <class Codec>
  void transcode(Codec& codec) {
    codec(flag.replica, flag.sequence, key, token_key, millis, is_removal);
  }
  // A hub that knew no key meant all earlier ones.
  bool covers(const Enrolment& enrolment) const {
    return key == enrolment.key || (!token_key.empty() && token_key == enrolment.token_key) ||
           (key.empty() && enrolment.serial <= millis);
  }
};

struct StoredHoldings {
  struct Erased {
    std::string space;
    Clock requests;

    template <class Codec>
    void transcode(Codec& codec) {
      codec(space, requests);
    }
  };
  std::vector<std::string> spaces;
  std::vector<Erased> erased;
  std::uint64_t noted_at_millis = 0;
  std::vector<std::uint64_t> attachments;

  template <class Codec>
  void transcode(Codec& codec) {
    codec(spaces, erased, noted_at_millis, attachments);
  }
};

template <class Fields>
Value encode(Fields fields) {
  std::string bytes;
  FieldWriter{bytes}(fields);
  return Value::bytes(bytes);
}

// One for each concurrent write.
template <class Fields>
std::vector<Fields> decode_all(const RegisterView& stored) {
  std::vector<Fields> all;
  for (const Sibling& sibling : stored.siblings()) {
    FieldReader reader(sibling.value.contents());
    reader(all.emplace_back());
    if (!reader.ok()) all.pop_back();
  }
  return all;
}

std::string bytes_of(const RegisterView& stored) {
  return std::string(stored.get().value_or(Value()).contents());
}

std::optional<DeviceRecord::Invitation> read_invitation(const MapView& stored) {
  const std::string bytes = bytes_of(stored.reg(invitation_field));
  Reader in(bytes);
  DeviceRecord::Invitation invitation;
  invitation.hub = in.bytes(transport::name_bytes_max);
  invitation.token_key = in.bytes(transport::name_bytes_max);
  invitation.expires_at_millis = in.varint();
  invitation.used_by = in.bytes(transport::name_bytes_max);
  if (!in.at_end()) invitation.alias = in.bytes(transport::name_bytes_max);
  return in.ok() ? std::optional(std::move(invitation)) : std::nullopt;
}

Enrolment read_enrolment(const MapView& stored) {
  const auto described = decode_all<Enrolment>(stored.reg(enrolment_field));
  Enrolment latest;
  for (const Sibling& key : stored.reg(key_field).siblings()) {
    Enrolment one{std::string(key.value.contents())};
    for (const Enrolment& description : described) {
      if (description.key == one.key && description.serial > one.serial) one = description;
    }
    if (one.serial == 0) one.serial = key.time.millis();
    if (std::tie(one.serial, one.key) > std::tie(latest.serial, latest.key))
      latest = std::move(one);
  }
  return latest;
}

void read_revocations(const MapView& stored, const Enrolment& enrolment, DeviceRecord& record) {
  const auto described = decode_all<Revocation>(stored.reg(revocation_field));
  for (const Dot& flag : stored.flag(revoked_field).writes()) {
    const auto revocation = std::ranges::find(described, flag, &Revocation::flag);
    const bool is_described = revocation != described.end();
    if (is_described && !revocation->covers(enrolment)) continue;
    record.is_revoked = true;
    record.is_removed |= is_described && revocation->is_removal;
    record.revoked_at_millis =
        std::max(record.revoked_at_millis, is_described ? revocation->millis : 0);
  }
}

}  // namespace

DeviceRecord read(const MapView& stored) {
  const Enrolment enrolment = read_enrolment(stored);
  DeviceRecord record;
  record.key = enrolment.key;
  record.serial = enrolment.serial;
  record.alias = enrolment.alias;
  record.has_predecessor = enrolment.has_predecessor;
  read_revocations(stored, enrolment, record);
  record.invitation = read_invitation(stored);
  record.contact = bytes_of(stored.reg(contact_field)).substr(0, transport::endpoint_bytes_max);

  const MapView links = stored.map(links_field);
  for (const Child& hub : links.children()) {
    const std::optional<Value> time = links.reg(hub.name).get();
    if (!time || !time->is_integer()) continue;
    record.links[hub.name] = {time->as_integer() > 0,
                              static_cast<std::uint64_t>(std::abs(time->as_integer()))};
  }
  for (StoredHoldings& one : decode_all<StoredHoldings>(stored.reg(holdings_field))) {
    if (record.holdings && record.holdings->noted_at_millis > one.noted_at_millis) continue;
    DeviceRecord::Holdings holdings{std::move(one.spaces), {}, one.noted_at_millis};
    for (auto& [space, requests] : one.erased) holdings.erased[space] = std::move(requests);
    holdings.attachments = std::move(one.attachments);
    record.holdings = std::move(holdings);
  }
  return record;
}

Status write_invitation(MapRef record, const DeviceRecord::Invitation& invitation) {
  std::string bytes;
  Writer out(bytes);
  out.bytes(invitation.hub);
  out.bytes(invitation.token_key);
  out.varint(invitation.expires_at_millis);
  out.bytes(invitation.used_by);
  if (!invitation.alias.empty()) out.bytes(invitation.alias);
  return record.reg(invitation_field).set(Value::bytes(bytes));
}

Status write_enrolment(MapRef record, Enrolment enrolment) {
  REJOIN_TRY(record.reg(key_field).set(Value(enrolment.key)));
  REJOIN_TRY(record.reg(enrolment_field).set(encode(std::move(enrolment))));
  REJOIN_TRY(record.reg(revocation_field).clear());
  return record.flag(revoked_field).set(false);
}

Status write_revocation(MapRef record, std::uint64_t wall_millis, bool is_removal) {
  const DeviceRecord known = read(record);
  Revocation revocation{.flag = {},
                        .key = known.key,
                        .token_key = known.invitation ? known.invitation->token_key : "",
                        .millis = std::max({wall_millis, known.serial, known.revoked_at_millis}),
                        .is_removal = is_removal || known.is_removed};
  // Repeating the command must not release the token of the first revocation.
  for (const Revocation& earlier : decode_all<Revocation>(record.reg(revocation_field))) {
    if (revocation.token_key.empty()) revocation.token_key = earlier.token_key;
  }
  REJOIN_TRY(record.reg(invitation_field).clear());
  REJOIN_TRY(record.reg(contact_field).clear());
  REJOIN_TRY(record.flag(revoked_field).set(true));
  revocation.flag = record.flag(revoked_field).writes().front();
  return record.reg(revocation_field).set(encode(std::move(revocation)));
}

Status write_link(MapRef record, const std::string& hub, const DeviceRecord::Link& link) {
  const auto time = static_cast<std::int64_t>(link.since_millis);
  return record.map(links_field).reg(hub).set(Value(link.is_up ? time : -time));
}

Status write_contact(MapRef record, const std::string& contact) {
  return record.reg(contact_field).set(Value(contact));
}

Status write_holdings(MapRef record, const DeviceRecord::Holdings& holdings) {
  StoredHoldings stored{holdings.spaces, {}, holdings.noted_at_millis, holdings.attachments};
  for (const auto& [space, requests] : holdings.erased) stored.erased.push_back({space, requests});
  return record.reg(holdings_field).set(encode(std::move(stored)));
}

}  // namespace rejoin::node::device_record
