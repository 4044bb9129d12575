#include "engine/network_thread.h"

#include <algorithm>
#include <future>
#include <utility>

#include "config/os_user_key.h"
#include "engine/callbacks/waits.h"
#include "engine/fleet/device_keys.h"
#include "engine/fleet/enrolment.h"
#include "engine/monitoring/log.h"
#include "engine/node_stopped.h"
#include "platform/spare_memory.h"
#include "rejoin/node/key_file.h"
#include "rejoin/transport/blocked_signals.h"
#include "storage/badge_file.h"
#include "storage/clock_file.h"

namespace rejoin::node {
namespace {

// One turn takes in so much before it lets others at the core.
constexpr std::size_t receive_bytes_max = 1u << 20;
// Who is refused, or cannot be dialled, is told of after so long at the latest.
constexpr std::chrono::seconds look_around_interval{1};
// While the thread is at work it will look at the core again of its own accord.
constexpr std::chrono::microseconds awake = std::chrono::microseconds::min();

}  // namespace

// ---- The transport ----

Result<transport::ZmqOptions> keys_of(const NodeOptions& options) {
  transport::ZmqOptions zmq;
  if (options.key_file.empty()) return zmq;
  auto keys = read_key_file(options.key_file);
  if (!keys) return keys.error();
  zmq.keys = *std::move(keys);
  zmq.peer_public_keys = options.keys;
  if (options.keys.empty() && options.devices.empty()) {
    zmq.peer_public_keys[transport::any_node] = zmq.keys.public_key;
  }
  zmq.further_public_keys = options.further_keys;
  for (const auto& [name, key] : options.keys) {
    if (key != zmq.keys.public_key || name == options.name || name == transport::any_node) continue;
    return make_error(ErrorCode::invalid_argument,
                      "this key belongs to " + name + "; create one for " + options.name +
                          " with `rejoin keys`, and add it to [keys]",
                      options.key_file);
  }
  const auto own = zmq.peer_public_keys.extract(options.name);
  const auto further = zmq.further_public_keys.extract(options.name);
  const bool is_named = !own || own.mapped() == zmq.keys.public_key ||
                        (further && std::ranges::find(further.mapped(), zmq.keys.public_key) !=
                                        further.mapped().end());
  if (is_named) return zmq;
  return make_error(ErrorCode::invalid_argument,
                    "this node's public key is " + own.mapped() + " in [keys], but " +
                        zmq.keys.public_key + " in its key file",
                    options.key_file);
}

NetworkThread::NetworkThread(const NodeOptions& options, SharedCore& core, Contacts& contacts,
                             LogQueue& log, MemoryBound& memory)
    : options_(options), core_(core), contacts_(contacts), log_(log), memory_(memory) {}

Status NetworkThread::open_transport() {
  auto zmq = keys_of(options_);
  if (!zmq) return zmq.error();
  if (options_.key_file.empty() && !options_.plaintext_links) {
    REJOIN_TRY_ASSIGN(zmq->keys, key_of_os_user());
    zmq->peer_public_keys[transport::any_node] = zmq->keys.public_key;
  }
  configured_keys_ = *zmq;
  // Keys are checked as soon as the transport listens, before this thread's first turn.
  *zmq = accepted_keys_ = with_device_keys(configured_keys_, *core_.read(), time_now());
  zmq->name = options_.name;
  zmq->listen = options_.listen;
  zmq->peers = options_.peers;
  if (const auto core = core_.read(); core->grant() != nullptr) {
    const KnownHubs hubs = core->known_hubs();
    std::erase_if(zmq->peers, [&](const auto& peer) { return !hubs.contains(peer.first); });
  }
  zmq->wss = static_cast<const transport::WssOptions&>(options_.wss);
  zmq->heartbeat_ms = 0;  // links may be idle
  zmq->on_connected = [this](const std::string& peer) {
    add_request([this, peer] { core_.move()->doubt(peer, time_now()); });
  };
  auto transport = transport::ZmqTransport::open(*std::move(zmq));
  if (!transport) return transport.error();
  transport_ = std::move(*transport);
  listen_endpoint_ = transport_->listen_endpoint();
  if (options_.plaintext_links && !listen_endpoint_.empty()) {
    log_.write({log_warn, "unprotected",
                "anyone who can reach " + listen_endpoint_ +
                    " can read and write all spaces because plaintext_links is set"});
  }
  return {};
}

Status NetworkThread::set_keys(const transport::ZmqOptions& configured) {
  transport::ZmqOptions accepted;
  {
    const auto core = core_.read();
    accepted = with_device_keys(configured, *core, time_now());
    keys_version_ = core->keys_version();
    proof_sender_.set_grant(core->grant());
    siblings_.clear();
    if (const Grant* grant = core->grant()) {
      for (const auto& [name, sibling] : grant->siblings) siblings_.insert(name);
    }
  }
  if (Status set = transport_->set_keys(accepted); !set) return set;
  accepted_keys_ = std::move(accepted);
  const auto core = core_.move();
  configured_keys_ = configured;
  return {};
}

Status NetworkThread::update_keys() {
  if (core_.ask(&Core::keys_version) == keys_version_) return {};
  return set_keys(transport::ZmqOptions(configured_keys_));
}

std::string NetworkThread::public_key() const {
  const auto core = core_.read();
  return configured_keys_.keys.public_key;
}

void NetworkThread::start(TakeHistory take_history) {
  {
    const auto core = core_.move();
    take_history_ = std::move(take_history);
  }
  thread_ = transport::background_thread([this] { run(); });
}

void NetworkThread::end() {
  if (thread_.joinable()) {
    {
      const auto core = core_.move();
      ends_ = true;
    }
    wake();
    thread_.join();
  }
  const std::lock_guard guard(request_mutex_);
  requests_closed_ = true;
  requests_.clear();  // breaks their promises
}

void NetworkThread::leave_to_driver() {
  is_left_to_driver_ = true;
  end();
}

void NetworkThread::close_transport() {
  const std::lock_guard guard(transport_mutex_);
  if (!transport_) return;
  final_traffic_ = transport_->counters();
  transport_.reset();
}

// ---- Its turns ----

void NetworkThread::run() {
  std::unique_lock use(use_mutex_);
  accepts_sends_ = true;
  own_thread_ = std::this_thread::get_id();
  for (std::vector<transport::Incoming> inbox; turn(inbox);) {
    inbox.clear();
    inbox = transport_->receive_some(wake_at_ - time_now().monotonic, receive_bytes_max, use);
    // After that call, which may have swallowed a wake-up, and before the core is looked at:
    // whatever is published from here on wakes us anew, what was before is seen in this turn.
    wake_pending_.store(false);
    run_requests();
  }
  accepts_sends_ = false;
}

bool NetworkThread::turn(const std::vector<transport::Incoming>& inbox) {
  std::vector<Result<transport::Message>> messages;
  messages.reserve(inbox.size());
  for (const transport::Incoming& incoming : inbox)
    messages.push_back(transport::decode(incoming.bytes));
  const auto not_found = transport_->not_found();
  const auto key_troubles = transport_->key_troubles();
  std::vector<Dial> dials;
  std::optional<Badge> badge;
  std::optional<ClockRecord> clock_record;
  std::optional<std::string> known_peers;
  const bool looks_around = look_around_at_ <= time_now().monotonic;
  bool last = false;
  bool has_other_keys = false;
  {
    const auto core = core_.move();
    last = ends_;
    contacts_.note(not_found, key_troubles);
    deadline_ = awake;
    if (looks_around || !inbox.empty()) memory_.look(*core);
    const bool is_polling = core_.is_polling();
    core.collect();
    if (!core.is_closing()) take_in(*core, inbox, messages);
    for (const std::string& peer : transport_->take_disconnected()) core->doubt(peer, time_now());
    dials = discovery_.advance(*core, configured_keys_, time_now());
    take_history_(*core, core->take_history());
    // Also when nothing is due for an hour: the wall clock may have jumped.
    if (const Now now = time_now(); looks_around || core->next_deadline() <= now.monotonic)
      core->tick(now);
    take_sends(*core);
    std::ranges::move(std::exchange(dials_, {}), std::back_inserter(dials));
    std::ranges::move(core->take_dials(), std::back_inserter(dials));
    badge = seen_badge_ = core->badge();
    seen_keys_version_ = core->keys_version();
    if (looks_around || last) clock_record = core->take_clock_record(last);
    has_other_keys = core->keys_version() != keys_version_;
    core.publish(false);
    const Now now = time_now();
    const std::chrono::microseconds pause =
        is_polling ? SharedCore::poll_interval : look_around_interval;
    wake_at_ = deadline_ = std::min(core->next_deadline(), now.monotonic + pause);
    known_peers = contacts_.known().take_changes(now.wall_millis, last);
  }
  if (looks_around) look_around();
  keep_badge(badge);
  if (const Status set = has_other_keys ? update_keys() : Status(); !set) {
    log_.write({log_error, "keys_unchecked",
                "cannot update the keys of devices: " + set.error().to_string()});
  }
  proof_sender_.advance(key_troubles, accepted_keys_, time_now().monotonic);
  for (const Dial& wanted : dials) dial(wanted);
  for (const Send& send : std::exchange(enrolment_answers_, {}))
    transport_->send(send.to, send.bytes);
  hand_to_transport();
  keep_known_peers(known_peers);
  keep_clock_record(clock_record);
  if (looks_around || pack_at_ <= time_now().monotonic) pack_idle_cells();
  wake_at_ = std::min({wake_at_, pack_at_, discovery_.deadline()});
  return !last;
}

void NetworkThread::take_in(Core& core, const std::vector<transport::Incoming>& inbox,
                            std::vector<Result<transport::Message>>& messages) {
  for (std::size_t i = 0; i < inbox.size(); ++i) {
    const transport::Incoming& incoming = inbox[i];
    if (links_down_.contains(incoming.from)) continue;
    if (!options_.devices.empty() && incoming.from.starts_with(enrolling_prefix)) {
      if (incoming.from == proving_name) {
        take_proof(core, incoming.bytes);
      } else if (auto answer = answer_enrolment(core, incoming, accepted_keys_, time_now())) {
        enrolment_answers_.push_back({incoming.from, *std::move(answer), "enrolment"});
      }
      continue;
    }
    MessageCount& count = received_[core.receive_decoded(incoming.from, std::move(messages[i]), time_now())];
    ++count.messages;
    count.bytes += incoming.bytes.size();
  }
}

void NetworkThread::take_proof(Core& core, std::string_view proof) {
  const Result<std::string> device = core.prove_enrolment(proof, time_now());
  if (!device) return;
  log_.write({log_warn, "device_recognized",
              "the device " + *device +
                  " has proved an enrolment that is newer than the backup; revoke it if it should "
                  "no longer connect",
              "", *device});
}

void NetworkThread::take_sends(Core& core) {
  std::vector<Send> sends = core.take_sends();
  std::erase_if(sends, [&](const Send& send) { return links_down_.contains(send.to); });
  for (const Send& send : sends) {
    MessageCount& count = sent_[send.kind];
    ++count.messages;
    count.bytes += send.bytes.size();
  }
  if (sends.empty()) return;
  const std::lock_guard guard(outbox_mutex_);
  std::ranges::move(sends, std::back_inserter(outbox_));
  has_outbox_ = true;
}

void NetworkThread::hand_to_transport() {
  std::vector<Send> sends;
  {
    const std::lock_guard guard(outbox_mutex_);
    sends.swap(outbox_);
    has_outbox_ = false;
  }
  for (const Send& send : sends) transport_->send_to_process(send.to, send.process, send.bytes);
}

void NetworkThread::look_around() {
  look_around_at_ = time_now().monotonic + look_around_interval;
  if (spare_.take_due()) give_back_spare_memory();
  transport_->update_metered(
      [&](const std::string& peer) { return core_.read()->is_metered(peer); });
  if (options_.overlay) return;  // which hangs up on silent neighbours
  for (const AffinityCandidate& peer : core_.ask(&Core::affinity_candidates)) {
    if (!peer.alive) transport_->give_up_if_silent(peer.name);
  }
}

void NetworkThread::pack_idle_cells() {
  const auto begun = time_now().monotonic;
  const std::size_t freed = core_.move()->pack_idle();
  const auto ended = time_now().monotonic;
  spare_.add(freed);
  // Others have the core for three quarters of the time.
  pack_at_ = freed == 0 ? std::chrono::microseconds::max() : ended + 3 * (ended - begun);
}

void NetworkThread::keep_badge(const std::optional<Badge>& badge) {
  if (badge == kept_badge_) return;
  kept_badge_ = badge;
  if (options_.directory.empty()) return;
  if (auto saved = save_badge(options_.directory, *badge); !saved) {
    log_.write({log_warn, "badge_not_kept", saved.error().to_string()});
  }
}

void NetworkThread::keep_clock_record(const std::optional<ClockRecord>& record) {
  if (!record || options_.directory.empty()) return;
  if (auto saved = save_clock_record(options_.directory, *record); !saved) {
    log_.write({log_warn, "clock_not_saved", saved.error().to_string()});
  }
}

void NetworkThread::keep_known_peers(const std::optional<std::string>& text) {
  if (!text || options_.directory.empty()) return;
  if (auto saved = KnownPeers::save(options_.directory, *text); !saved) {
    log_.write({log_warn, "peers_not_kept", saved.error().to_string()});
  }
}

void NetworkThread::dial(const Dial& dial) {
  if (dial.hang_up) return transport_->hang_up(dial.peer);
  const auto configured = options_.peers.find(dial.peer);
  const bool is_known = !dial.endpoint.empty() || configured != options_.peers.end();
  // The member list has the old address of a node that has moved, until that node is reached.
  const auto found = discovery_.found().find(dial.peer);
  const bool is_found = found != discovery_.found().end();
  if (!is_known && !is_found) return;
  std::string endpoint = is_found ? found->second : dial.endpoint;
  if (endpoint.empty()) endpoint = configured->second;
  if (siblings_.contains(dial.peer)) endpoint = endpoint_of_contact(dial.endpoint);
  proof_sender_.note_dial(dial.peer, endpoint);
  if (auto dialled = transport_->dial(dial.peer, endpoint); !dialled) {
    log_.write({log_warn, "dial_failed",
                "cannot connect to " + dial.peer + ": " + dialled.error().to_string(), "",
                dial.peer});
  }
}

// ---- What others want of it ----

void NetworkThread::wake() {
  if (wake_pending_.exchange(true)) return;
  const std::lock_guard guard(transport_mutex_);
  if (transport_) transport_->wake();
}

// Dials, keys and the badge must be dealt with before the messages that follow them leave.
void NetworkThread::queue_sends(Core& core) {
  std::ranges::move(core.take_dials(), std::back_inserter(dials_));
  const bool needs_turn = !take_history_ || ends_ || deadline_ == awake || !dials_.empty() ||
                          core.badge() != seen_badge_ || core.keys_version() != seen_keys_version_;
  if (needs_turn) return wake();
  take_history_(core, core.take_history());
  take_sends(core);
  wake_by(core.next_deadline());
}

void NetworkThread::send_queued() {
  if (!has_outbox_ || own_thread_ == std::this_thread::get_id()) return;  // its next turn will
  const std::unique_lock use(use_mutex_, std::try_to_lock);
  use && accepts_sends_ ? hand_to_transport() : wake();
}

void NetworkThread::wake_by(std::chrono::microseconds deadline) {
  if (deadline < deadline_) wake();
}

bool NetworkThread::add_request(std::function<void()> request) {
  {
    const std::lock_guard guard(request_mutex_);
    if (requests_closed_) return false;
    requests_.push_back(std::move(request));
  }
  wake();
  return true;
}

void NetworkThread::run_requests() {
  std::deque<std::function<void()>> requests;
  {
    const std::lock_guard guard(request_mutex_);
    requests.swap(requests_);
  }
  for (const auto& request : requests) request();
}

Status NetworkThread::ask(Request request) {
  auto done = std::make_shared<std::promise<Status>>();
  auto outcome = done->get_future();
  const bool is_asked = add_request([this, request = std::move(request), done = std::move(done)] {
    done->set_value(request(*transport_));
  });
  if (!is_asked) return node_stopped();
  try {
    return outcome.get();
  } catch (const std::future_error&) {
    return node_stopped();
  }
}

bool NetworkThread::responds(std::chrono::milliseconds within) {
  if (is_left_to_driver_) return true;
  auto answered = std::make_shared<std::promise<void>>();
  auto answer = answered->get_future();
  const bool is_asked = add_request([this, answered = std::move(answered)] {
    { const auto core = core_.move(); }
    answered->set_value();
  });
  return is_asked && answer.wait_for(std::min(within, longest_wait)) == std::future_status::ready;
}

// ---- Links ----

void NetworkThread::set_link(const std::string& peer, bool up) {
  const auto core = core_.move();
  if (up) {
    links_down_.erase(peer);
  } else {
    links_down_.insert(peer);
  }
  core->doubt(peer, time_now());
}

void NetworkThread::make_sure_of(const std::string& peer) {
  constexpr std::chrono::milliseconds look_again{2};
  core_.move()->doubt(peer, time_now());
  const auto is_open = [&] {
    const auto core = core_.read();
    return !core.is_closing() && core->is_in_doubt(peer);
  };
  if (is_open()) core_.move().publish(true);
  while (is_open()) sleep_for(look_again);
}

std::vector<std::string> NetworkThread::links_down() const {
  const auto core = core_.read();
  return {links_down_.begin(), links_down_.end()};
}

MessageCounts NetworkThread::sent() const {
  const auto core = core_.read();
  return sent_;
}

MessageCounts NetworkThread::received() const {
  const auto core = core_.read();
  return received_;
}

transport::TrafficCounters NetworkThread::traffic() const {
  const std::lock_guard guard(transport_mutex_);
  return transport_ ? transport_->counters() : final_traffic_;
}

}  // namespace rejoin::node
