// Devices: leaves that a hub serves under a rule, and that are not members of its cluster
// (docs/how-to/fleets.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// A [[devices]] table. In a pattern, `*` stands for any characters.
struct DeviceRule {
  std::string names = {};  // may contain {site} once, for one or more characters
  // Patterns of spaces. {name} and {site} are replaced by those of the device.
  std::vector<std::string> read = {};
  std::vector<std::string> write = {};  // includes reading
  // The hub refuses a device's writes to a space that has reached this size.
  std::uint64_t space_bytes_max = std::uint64_t{256} << 20;

  friend bool operator==(const DeviceRule&, const DeviceRule&) = default;
};

// What one device may do. Spaces whose names start with "rejoin." are never included.
struct Permissions {
  std::vector<std::string> read = {};
  std::vector<std::string> write = {};
  // The part of `write` that is specific to the device or its site. Only there does it vote on
  // expiries; the votes of a whole fleet would cost too much.
  std::vector<std::string> vote = {};
  std::string site = {};  // empty: it has none
  std::uint64_t space_bytes_max = 0;
  // The part of `write` that is specific to the device alone. It always owns these spaces.
  std::vector<std::string> sole = {};

  bool may_read(std::string_view space) const;
  bool may_write(std::string_view space) const;
  bool votes_in(std::string_view space) const;

  friend bool operator==(const Permissions&, const Permissions&) = default;
};

// Applies the first rule that matches the name. Nothing if none does: the node is not a device.
std::optional<Permissions> permissions_of(std::span<const DeviceRule> rules, std::string_view name);
// Patterns that cover all spaces that any device may write.
std::vector<std::string> writable_patterns(const DeviceRule& rule);
// The message names the key of the rule that is wrong, in Error::where.
Status check_device_rule(const DeviceRule& rule);

inline constexpr std::size_t site_devices_max = 32;

using PublicKeys = std::map<std::string, std::vector<std::string>>;  // by node name

struct KnownHub {
  std::string endpoint;  // that it advertises
  std::vector<std::string> keys;

  friend bool operator==(const KnownHub&, const KnownHub&) = default;
};
using KnownHubs = std::map<std::string, KnownHub>;

// The hubs whose keys one hub accepts, including itself.
struct HubList {
  static constexpr std::size_t hubs_max = 256;
  static constexpr std::size_t keys_per_hub_max = 8;
  static constexpr std::size_t other_keys_max = 4096;

  KnownHubs hubs;
  std::set<std::uint64_t> other_keys;  // hashes of accepted keys that may belong to further hubs

  friend bool operator==(const HubList&, const HubList&) = default;
};

// A device reports up to so many of its required attachments.
inline constexpr std::size_t reported_attachments_max = 256;

// What a hub tells a device.
struct Grant {
  // Another device at the same site.
  struct Sibling {
    std::string contact;             // OverlayOptions::site_contact
    std::vector<std::string> write;  // as in Permissions

    friend bool operator==(const Sibling&, const Sibling&) = default;
  };
  Permissions permissions;
  std::chrono::milliseconds patience{0};  // the hub's member_away_after
  std::map<std::string, Sibling> siblings = {};
  // Proves the device's enrolment to the hub `proof_for` if that is restored from an older backup.
  std::string proof = {};
  std::string proof_for = {};
  HubList hub_list = {};  // empty from release 0.2.0

  std::string encoded() const;
  // `stored_by` names the device that reads it from its store, which may be an earlier release's.
  static std::optional<Grant> decode(std::string_view bytes, std::string_view stored_by = {});

  friend bool operator==(const Grant&, const Grant&) = default;
};

// What the hubs know about a device that was invited or has connected.
struct DeviceRecord {
  // A token that only `hub` accepts.
  struct Invitation {
    std::string hub;
    std::string token_key;  // the public half
    std::uint64_t expires_at_millis = 0;
    std::string used_by = {};  // the public key that was enrolled with it
    std::string alias = {};    // that the enrolment gets

    friend bool operator==(const Invitation&, const Invitation&) = default;
  };
  // The last change of the connection to one hub.
  struct Link {
    bool is_up = false;
    std::uint64_t since_millis = 0;

    friend bool operator==(const Link&, const Link&) = default;
  };
  // What the device's disk may contain.
  struct Holdings {
    std::vector<std::string> spaces = {};  // patterns, including those of earlier rules
    // By read-only space: it has carried out the erasure requests within this clock.
    std::map<std::string, Clock> erased = {};
    std::uint64_t noted_at_millis = 0;
    std::vector<std::uint64_t> attachments =
        {};  // the ids of the required ones that it has, sorted
  };
  std::string key;  // enrolled public key; empty: its key, if any, is in the configuration
  bool is_revoked = false;
  std::optional<Invitation> invitation;
  std::string contact;
  std::map<std::string, Link> links;  // by hub
  // Orders the enrolments of a name. It is the time of this one, unless a clock was wrong.
  std::uint64_t serial = 0;
  std::string alias = {};        // if set, the rules apply to this name instead of the device's own
  bool has_predecessor = false;  // another device had the name before
  bool is_removed = false;       // it is revoked, and not listed
  std::uint64_t revoked_at_millis = 0;  // of the latest revocation since the enrolment
  std::optional<Holdings> holdings = {};
};
using DeviceRecords = std::map<std::string, DeviceRecord>;

struct DeviceStatus {
  enum class State : std::uint8_t {
    behind,     // connected to this hub, and one of them lacks data, or it has a problem
    offline,    // connected to no hub
    invited,    // has never connected
    revoked,    // is refused by all hubs
    elsewhere,  // connected to another hub, which knows whether it is behind
    synced,     // connected to this hub; as of its last report, each has the other's data
  };
  std::string name;
  State state = State::offline;
  std::string hub;                 // to which it is, or was last, connected
  std::uint64_t since_millis = 0;  // since when it has been in this state; 0: not known
  std::uint64_t lag = 0;           // writes that it lacks, if it is connected to this hub
  std::string reason;              // why it is behind, if that is known
  std::uint64_t held = 0;          // its offline writes that could not be merged
  // Of a device that is connected to this hub:
  std::uint64_t reported_millis = 0;       // when it last reported on all its spaces; 0: not yet
  std::uint64_t unsent = 0;                // writes that it has, and this hub lacks
  std::vector<std::string> problems = {};  // that it reports about itself
};
inline constexpr const char* device_state_names[] = {"behind",  "offline",   "invited",
                                                     "revoked", "elsewhere", "synced"};

}  // namespace rejoin::node
