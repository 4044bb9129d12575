// Uses what release 0.2.0 added to the C++ API. Frozen: it must compile and pass with every later
// release.
#include <chrono>
#include <exception>
#include <future>
#include <iostream>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "../first_release/folder.h"
#include "../first_release/nodes.h"
#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/types/key_order.h"
#include "rejoin/crdt/types/subtree.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/downgrade.h"
#include "rejoin/node/enrolment.h"
#include "rejoin/node/inspect.h"
#include "rejoin/node/key_file.h"
#include "rejoin/node/quantities.h"
#include "rejoin/node/s3_backup.h"
#include "rejoin/node/search.h"
#include "rejoin/node/utc_time.h"
#include "rejoin/transport/discovery.h"

namespace {

using namespace rejoin;
using namespace rejoin::node;
using namespace std::chrono_literals;
using first_release::done;
using first_release::Folder;
using first_release::patience;
using first_release::quick_options;
using first_release::taken;

Path path(std::string_view text) { return taken(Path::parse(text)); }

void documents() {
  Document document(ReplicaId::from_words(1, 1));
  Transaction transaction = document.begin({});
  MapRef root = transaction.root();
  SortedSetRef board = root.sorted_set("board");
  done(board.create());
  done(board.set("ann", 1));
  done(board.set("bob", 5));
  done(board.set("cat", 3));
  HOLDS(taken(board.increment("ann", 9)) == 10);
  done(board.remove("cat"));
  done(copy_child(root, "board", "copy", Type::sorted_set));
  transaction.commit();

  const SortedSetView copy = document.root().sorted_set("copy");
  HOLDS(copy.size() == 2 && copy.score("bob") == 5.0 && copy.rank("ann") == 1U);
  HOLDS(copy.range(0, 1) == std::vector<ScoredMember>{{"bob", 5}});
  HOLDS(copy.lower_bound(5.0) == 0 && copy.upper_bound(5.0) == 1);
  HOLDS(KeyOrder(document.root(), Type::sorted_set).range(1, 2) == std::vector<Value>{"copy"});
  HOLDS(held_writes(document).empty() && !has_due_expiries(document));
  HOLDS(base64_encode("a") == "YQ==" && base64url_decode(base64url_encode("a")) == "a");
}

void configuration() {
  HOLDS(parse_duration("1h30m") == 90min && parse_size("2Ki") == 2048U);
  HOLDS(parse_bandwidth("8 kbit") == 1000U && parse_utc_time("1970-01-01T00:00:01Z") == 1000U);
  HOLDS(transport::is_discoverable("_peer._tcp.example.org"));

  const EffectiveConfig config = taken(load_config({
      .environment = {{"REJOIN_NAME", "a"}, {"REJOIN_SHUTDOWN_TIMEOUT_MS", "2s"}},
      .settings = {{"redis.databases", "cache,queues", "--set"}},
  }));
  HOLDS(config.options.name == "a" && config.options.shutdown_timeout == 2s && config.file.empty());
  HOLDS(config.options.redis.databases.size() == 2 && !config_keys().empty());

  // Positional, so that a field which is not added last breaks them.
  const BackupConfig backup{"s3://b/p", "http://127.0.0.1:1",
                            "region",   false,
                            "",         "id",
                            "secret",   "token",
                            "",         false,
                            1h,         2h,
                            3,          4ms,
                            "s3://b/q", true};
  HOLDS(backup.session_token == "token" && backup.retry_for == 4ms && backup.seed_any_age);
  const RedisConfig redis{"", {"cache"}, false, "certificate", "key", 2, 3ms};
  HOLDS(redis.key_file == "key" && redis.client_timeout == 3ms);
  const OverlayConfig overlay{"", "", false, 5, 0ms, 6, {"peers:7000"}, 7ms, 8ms};
  HOLDS(overlay.leaves_max == 6 && overlay.discover_interval == 7ms && overlay.leave_after == 8ms);
  const AttachmentRule rule{"media-*", true, 9};
  HOLDS(rule.on_demand && rule.cache_bytes == 9);
}

// The Python tests cover transfers. Here each function refuses a URL before it sends a request.
void backups() {
  const TransferHooks hooks{.keep_going = [] { return Status(); },
                            .on_retry = [](const Error&) {},
                            .on_progress = [](std::uint64_t, std::uint64_t) {}};
  const RestoreRequest request{.url = "no URL", .directory = "", .node = "a", .at_millis = 1};
  const Result<std::vector<StoredBackup>> listed = list_backups({}, request.url, hooks);
  const Result<StoredBackup> checked = check_in_s3({}, request, hooks);
  const Result<RestoredFromS3> restored = restore_from_s3({}, request, hooks);
  const auto pin = []() -> Result<PinnedFiles> { return PinnedFiles{}; };
  const Result<Uploaded> uploaded = upload_backup({}, pin, true, hooks);
  HOLDS(!listed.ok() && !checked.ok() && !restored.ok() && !uploaded.ok());
}

void transactions(Space& space) {
  const CommitOptions by_ann{.author = "ann"};
  const std::vector<Path> paths = {path("/register:plan")};
  const auto plan = [](const char* value) {
    return [value](Transaction& t) { return t.root().reg("plan").set(value); };
  };
  done(space.load(paths));
  taken(space.transact(paths, by_ann, plan("walk")));
  const Receipt last = taken(space.transact_buffered(by_ann, plan("fly")));
  space.flush();

  const WaitCondition durable{.kind = WaitCondition::Kind::durable, .clock = last.writes()};
  std::promise<bool> holds;
  const Subscription waiting = space.async_wait(durable, [&](bool is) { holds.set_value(is); });
  done(space.wait(durable, patience));
  done(space.check(durable));
  HOLDS(holds.get_future().get() && space.try_load(paths) && !space.has_evicted());

  done(last.wait_durable(patience));
  SpaceHistory history = taken(space.open_history());
  HOLDS(taken(history.history(paths[0])).size() == 2 && taken(history.event(last.dot())));
  const auto allow = [](const Event&) { return Status(); };
  HOLDS(taken(history.preview_revert(last.dot(), allow)).changes.size() == 1);
  HOLDS(!taken(history.step(false, paths, by_ann, allow)).redone);
  HOLDS(taken(space.export_json(paths[0])) == R"("walk")");
  taken(space.remove_in_steps(paths[0], by_ann, patience));
  space.read(paths, [](const Document& document) { HOLDS(!document.root().reg("plan").exists()); });
}

void attachments(const Space& space) {
  const Attachments files(space);
  AttachmentWriter writer = taken(files.create());
  done(writer.write("Turn it off."));
  const AttachmentReference reference = taken(writer.finish());
  HOLDS(taken(files.add("Turn it off.")) == reference && reference.size == 12);
  HOLDS(taken(AttachmentReference::parse(reference.to_string())) == reference);
  HOLDS(taken(files.read(reference, 5, 2, patience)) == "it");
  HOLDS(taken(files.status(reference)).is_complete && taken(files.fetch(reference)).received == 12);
  done(files.wait_on_peers(reference, 0, patience));
}

void search(const Node& node, Space& space) {
  const auto indexes = node.search();
  const IndexDefinition definition{.path = "/notes/*",
                                   .fields = {{"year", "/year"}},
                                   .text = {"/body"},
                                   .stems_english = true,
                                   .vector = "/v",
                                   .dimensions = 2};
  taken(indexes->create_index("s", "n", taken(IndexDefinition::from_json(definition.to_json()))));
  taken(space.import_json(path("/notes"), R"({"n1": {"year": 2026, "body": "seats", "v": [1, 0]},
                                              "n2": {"year": 2024, "body": "seat", "v": [0, 1]}})"));
  done(indexes->wait_for_index("s", "n", patience));
  const SearchPage page =
      taken(indexes->find("s", "n",
                          {.filter = {{"year", FieldCondition::Test::at_least, {2025}}},
                           .text = "seat",
                           .match = TextMatch::all,
                           .vector = {0, 1},
                           .select = "/year",
                           .timeout = patience}));
  HOLDS(page.hits.size() == 1 && page.hits[0].path == "/notes/n1" && page.hits[0].value == 2026);
  HOLDS(page.next.empty() && !page.is_stale && page.hits[0].snippet.at(0).is_match);
  const IndexStatus status = taken(indexes->indexes("s")).at(0);
  HOLDS(status.state == IndexStatus::State::ready && status.items == 2 && status.vectors == 2);
  taken(indexes->drop_index("s", "n"));
}

void nodes(const std::string& directory) {
  NodeOptions options = quick_options("a", directory);
  options.spaces = {{.name = "s", .history = HistoryPolicy::full()}, {.name = "scratch"}};
  options.attachments = {{.spaces = "*", .on_demand = false}};
  options.shutdown_delay = 0ms;
  {
    Node node = taken(Node::open(options));
    NodeHandle& handle = node;
    Space space = taken(handle.space("s"));
    transactions(space);
    attachments(space);
    search(node, space);
    HOLDS(handle.is_ready() && handle.storage_status().commits > 0);
    HOLDS(handle.network_status().wrong_clocks.empty() && node.redis_address().empty());
    done(taken(handle.hold_files())->check());
    done(handle.close_space("s"));
    done(handle.delete_space("scratch", patience, "ann"));
    node.drain([] { return false; });
    node.stop();
  }
  HOLDS(!taken(inspect_paged(directory)).system_spaces.empty());
  HOLDS(!taken(audit_store(directory)).spaces.empty());
  done(downgrade_store_to(directory, 3));
}

void devices(const Folder& folder) {
  NodeOptions options = quick_options("hub", folder.file("hub"));
  options.key_file = folder.file("hub.key");
  taken(make_key_file(options.key_file));
  options.overlay = OverlayConfig{};
  options.devices = {{"till-{site}-*", {"catalogue"}, {"shop-{site}"}, 1 << 20}};
  done(check_device_rule(options.devices[0]));
  const Permissions may = permissions_of(options.devices, "till-oslo-2").value_or(Permissions{});
  HOLDS(may.site == "oslo" && may.may_write("shop-oslo") && !may.may_write("catalogue"));

  Node hub = taken(Node::open(options));
  const std::string token = taken(hub.invite_device("till-oslo-2", 1h, "ann"));
  HOLDS(hub.devices().at(0).state == DeviceStatus::State::invited);
  const std::string key = taken(make_key_file(folder.file("till.key"))).public_key;
  const Enrolment enrolment = taken(enrol(token, key, patience));
  HOLDS(enrolment.name == "till-oslo-2" && enrolment.hubs.contains("hub"));
  done(hub.revoke_device("till-oslo-2", "ann"));
  HOLDS(hub.devices().at(0).state == DeviceStatus::State::revoked);
}

}  // namespace

int main() {
  try {
    const Folder folder;
    documents();
    configuration();
    backups();
    nodes(folder.file("a"));
    devices(folder);
  } catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
  }
}
