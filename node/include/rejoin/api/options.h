// The configuration of a node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/api/log_message.h"
#include "rejoin/api/space_options.h"
#include "rejoin/node/backup_options.h"
#include "rejoin/node/devices.h"
#include "rejoin/node/encryption_options.h"
#include "rejoin/transport/wss_options.h"

namespace rejoin::node {

struct SpaceConfig {
  std::string name = {};
  bool durable = true;
  std::vector<AnswerRule> answers = {};  // the rights that this node keeps for itself
  // Which events are kept, for looking back (docs/concepts/history.md); nothing: as it was.
  std::optional<HistoryPolicy> history = std::nullopt;

  friend bool operator==(const SpaceConfig&, const SpaceConfig&) = default;
};

// Members that find each other (CoreOptions::overlay): `peers` are then those who are asked first.
struct OverlayConfig {
  std::string advertise = {};  // endpoint at which others dial this node; empty: `listen`
  std::string region = {};     // where this node is, in the operator's words; others hear it
  bool leaf = false;           // cannot be dialled
  std::int64_t neighbours = 5;
  std::chrono::milliseconds remove_dead_after{0};  // 0: members are taken out by hand only
  std::int64_t leaves_max = 0;                     // leaves that may connect; 0: no limit
  // DNS names of other nodes: "HOST:PORT" for A and AAAA records, "_service._tcp.NAME" for SRV.
  std::vector<std::string> discover = {};
  std::chrono::milliseconds discover_interval{5000};
  // The others remove this node if it stays away for so long after Node::drain(). 0: never.
  std::chrono::milliseconds leave_after{0};

  friend bool operator==(const OverlayConfig&, const OverlayConfig&) = default;
};

// The server for browsers and for programs in any language (docs/how-to/http.md).
struct HttpConfig {
  std::string listen = {};  // address and port; port 0 picks a free one. Empty: no server
  std::vector<std::string> hosts = {};    // names of this node, beside its addresses and localhost
  std::vector<std::string> origins = {};  // other sites whose pages may call it
  std::string certificate_file = {};      // PEM. With it and `key_file` the server speaks TLS alone
  std::string key_file = {};
  std::int64_t connections_max = 16384;
  std::chrono::milliseconds client_timeout{10000};  // to say a request, or to read on
  // An idle connection is closed after this time. It must outlast a load balancer's, such as the
  // 600 s of Google Cloud.
  std::chrono::milliseconds keep_alive{620'000};
  bool plaintext = false;  // permits listening beyond loopback without TLS

  friend bool operator==(const HttpConfig&, const HttpConfig&) = default;
};

// Peer links over WebSocket and TLS (docs/how-to/port-443.md).
struct WssConfig : transport::WssOptions {
  bool accept = false;  // on the HTTP listener

  friend bool operator==(const WssConfig&, const WssConfig&) = default;
};

// The listener for Redis clients (docs/how-to/redis.md).
struct RedisConfig {
  std::string listen = {};  // address and port; port 0 picks a free one. Empty: no listener
  std::vector<std::string> databases = {"redis"};  // the space of each database number
  bool require_token = true;                       // false: any client may read and write
  std::string certificate_file = {};  // PEM. With it and `key_file`, clients must use TLS
  std::string key_file = {};
  std::int64_t connections_max = 10000;
  std::chrono::milliseconds client_timeout{10000};  // for each 16 KiB of a request or reply
  std::chrono::milliseconds script_timeout{5000};   // then other clients get BUSY
  std::uint64_t script_memory_max = 64'000'000;     // in bytes; at most 1/16 of `memory_max`
  bool plaintext = false;                           // permits listening beyond loopback without TLS
  bool durable = true;  // false: the listener creates its databases in memory only

  friend bool operator==(const RedisConfig&, const RedisConfig&) = default;
};

// Exclusive writes. The lists have patterns of spaces, and all others are Exclusivity::preferred.
struct ExclusiveConfig {
  std::chrono::milliseconds wait = defaults::exclusive_wait;  // for ownership or escrow rights
  std::vector<std::string> required = {};
  std::vector<std::string> local = {};  // unless `required` matches too
  bool spread_rights = true;            // false: it fetches only the rights that a write needs

  friend bool operator==(const ExclusiveConfig&, const ExclusiveConfig&) = default;
};

// Each includes those before it.
enum class Permission : std::uint8_t { read, write, operate };

// What the holder of a token may do. The admin socket is its owner's, and asks for none.
struct AccessRule {
  std::string name = {};                 // the author of what is written with it
  std::string token_hash = {};           // of rejoin/node/access_token.h
  std::vector<std::string> spaces = {};  // a * at the end stands for any rest
  std::vector<std::string> paths = {"/"};
  Permission may = Permission::read;
  std::optional<std::chrono::sys_seconds> expires = {};
  // The file that contains the token, if any. The node updates `token_hash` when it changes.
  std::string token_file = {};

  friend bool operator==(const AccessRule&, const AccessRule&) = default;
};

// Which attachments a node stores (docs/how-to/attachments.md).
struct AttachmentRule {
  std::string spaces = "*";                            // a pattern of their names
  bool on_demand = false;                              // otherwise it fetches all content
  std::uint64_t cache_bytes = std::uint64_t{1} << 30;  // of each space, if `on_demand`

  friend bool operator==(const AttachmentRule&, const AttachmentRule&) = default;
};

// The settings of a node. The fields have the names and defaults of the configuration file
// (docs/reference/configuration.md), where times have the suffix _ms. Relative paths are resolved
// against the working directory at the time of Node::open().
struct NodeOptions {
  std::string name = {};
  std::string cluster = "rejoin";
  std::string listen = "tcp://127.0.0.1:*";
  std::string directory = {};  // empty: nothing durable may be opened
  // Unix socket for `rejoin status`; empty: <directory>/admin.sock, or none.
  std::string admin_socket = {};
  std::map<std::string, std::string> peers = {};  // name -> endpoint
  // With a key file (rejoin/node/key_file.h) all links are encrypted, and only those take part
  // whose public key is among `keys`, each under its own name; that of "*" serves all other names.
  // Without `keys` those take part who have the same key file. Without one, the node is limited to
  // loopback, where it uses a key that is generated for its OS user.
  std::string key_file = {};
  std::map<std::string, std::string> keys = {};  // name -> public key; this node's own may be there
  std::vector<std::string> members = {};         // who is waited for; empty: all who have joined
  std::optional<OverlayConfig> overlay = {};     // finds neighbours; `members` must be empty
  std::vector<SpaceConfig> spaces = {};          // opened at the start
  std::vector<SpacePattern> carried = {};        // opened when a peer has them
  std::chrono::milliseconds exchange_interval = defaults::exchange_interval;
  std::chrono::milliseconds peer_timeout = defaults::peer_timeout;
  // A member that was silent for so long is not waited for before removals are forgotten.
  std::chrono::milliseconds member_away_after = defaults::member_away_after;
  // The grace period of garbage collection: removed elements, counter resets, removals that win
  // over additions, and unused replica ids are kept until every member has stored them for so long.
  std::chrono::milliseconds forget_after = defaults::forget_after;
  std::chrono::milliseconds clock_ahead_max = defaults::clock_ahead_max;
  // What may be sent to one peer within any second; 0: no bound (CoreOptions).
  std::uint64_t link_bytes_per_second = 0;
  // A node is not healthy (Node::health) while a write has waited longer than this for the disk, or
  // for every peer that is heard.
  std::chrono::milliseconds acknowledge_within{60000};
  // Address and port of an HTTP server that gives the metrics (docs/how-to/operating.md) at
  // /metrics, such as "127.0.0.1:9464"; port 0 picks a free one. Empty: none.
  std::string metrics_listen = {};
  std::string log_level = "info";   // trace, debug, info, warn, error, off
  std::string log_format = "text";  // or json: an object a line (docs/how-to/operating.md)
  // Other keys that the nodes in `keys` may have as well, while they are changed.
  std::map<std::string, std::vector<std::string>> further_keys = {};
  // What is damaged of a store is moved away: its last commits, or all of it. The node begins
  // without that, to be filled by its peers. Otherwise it does not start.
  bool set_aside_damaged_store = false;
  // While nothing changes, exchanges stretch up to this.
  std::chrono::milliseconds idle_interval = defaults::idle_interval;
  // Bytes cost money on all links, or on those to these peers: idle, they have an exchange an hour.
  bool metered = false;
  std::vector<std::string> metered_peers = {};
  HttpConfig http = {};
  std::vector<AccessRule> access = {};
  // Bytes of memory beyond which the node refuses to take more in; 0: no bound.
  std::uint64_t memory_max = 0;
  // Writes that nobody waits for go to the disk together, so often; 0: at once.
  std::chrono::milliseconds sync_every{0};
  // Values that from_toml() had to adjust, and why. The node logs them when it starts or reloads.
  std::vector<std::string> warnings = {};
  // Peers whose names match one of these are devices, and get only the spaces that it lists.
  std::vector<DeviceRule> devices = {};
  // The first that matches a space applies. Without one, only a `metered` node fetches on demand.
  std::vector<AttachmentRule> attachments = {};
  BackupConfig backup = {};
  RedisConfig redis = {};
  // Node::drain() keeps serving for the delay, and then takes at most the timeout.
  std::chrono::milliseconds shutdown_delay{0};
  std::chrono::milliseconds shutdown_timeout{5000};
  // For how long a forward jump of the wall clock deletes nothing, unless a peer confirms it.
  std::chrono::milliseconds clock_doubt = defaults::clock_doubt;
  // The memory for cached cells of durable spaces, at least 1 MB. 0: 128 MiB, or a share of
  // `memory_max`. It cannot raise the cache above that share.
  std::uint64_t cache_bytes = 0;
  // Receives the log instead of stderr, filtered by `log_level`. It is called on one thread of the
  // node, without any lock, from within Node::open() until Node::stop() returns. While it is slow,
  // up to 1000 lines are queued, and further ones are counted. If it throws, the line goes to
  // stderr. Node::reload() does not change it.
  std::function<void(const LogMessage&)> on_log = {};
  // A durable space that is unused for this long becomes dormant: it leaves memory until it is used
  // again. 0: never.
  std::chrono::milliseconds dormant_after = defaults::dormant_after;
  // Beyond this number, the least recently used spaces become dormant at once. A 32nd of it stay
  // awake however long they are unused. `memory_max` lowers it.
  std::int64_t awake_spaces_max = defaults::awake_spaces_max;
  // A list, log or text keeps its removed elements until it has this many. Until then, an insertion
  // of any age has the same position on every node.
  std::int64_t compact_after_removals = defaults::compact_after_removals;
  // Sends commits to peers without waiting for this node's disk, except in spaces with escrow
  // rights. After a crash, peers may then have a write that this node lacks until they return it.
  bool replicate_before_sync = false;
  // The threads that serve the admin socket and HTTP. 0: one for every two processors, at most 8,
  // and only one with `memory_max`.
  std::int64_t server_threads = 0;
  EncryptionConfig encryption = {};  // of the files in `directory`
  WssConfig wss = {};
  // Links use no key at all, so whoever can reach `listen` can read and write every space.
  bool plaintext_links = false;
  ExclusiveConfig exclusive = {};

  // `admin_socket`, or where it is by default.
  std::string admin_socket_path() const;

  // `malformed` names file, line and key.
  static Result<NodeOptions> from_toml_file(const std::string& path);
  static Result<NodeOptions> from_toml(std::string_view text, const std::string& source = "config");
};

}  // namespace rejoin::node
