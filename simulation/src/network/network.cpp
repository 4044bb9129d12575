#include "network/network.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/hash.h"
#include "timeline/streams.h"

namespace rejoin::simulation {

namespace {

// The transport's timeouts: TCP_USER_TIMEOUT, and ZmqOptions::redial_after_ms.
constexpr Duration undelivered_max = std::chrono::seconds(8);
constexpr Duration silence_max = std::chrono::seconds(10);
constexpr Duration dial_pause_max = std::chrono::seconds(4);  // while nobody answers
constexpr Duration within_a_place{500};
constexpr Duration reconnect_after = std::chrono::milliseconds(50);
// TCP's handshake and ZeroMQ's: so many ways, and so many bytes each way.
constexpr int handshake_ways = 10;
constexpr std::uint64_t handshake_bytes = 200;
// ZeroMQ's high-water mark. Bytes are bounded by NetworkOptions::queue_bytes.
constexpr std::size_t waiting_messages_max = 1'000;

void spoil(std::string& bytes, Random& random) {
  switch (random.below(5)) {
    case 0:  // a bit
      if (!bytes.empty()) {
        const auto at = random.below(bytes.size());
        bytes[at] = static_cast<char>(bytes[at] ^ (1 << random.below(8)));
      }
      break;
    case 1: {  // a run of bytes
      if (bytes.empty()) break;
      const auto at = random.below(bytes.size());
      const auto length = std::min<std::uint64_t>(random.between(1, 16), bytes.size() - at);
      for (std::uint64_t i = 0; i < length; ++i)
        bytes[at + i] = static_cast<char>(random.below(256));
      break;
    }
    case 2:  // the end is missing
      bytes.resize(bytes.empty() ? 0 : random.below(bytes.size()));
      break;
    case 3:  // something follows
      for (auto n = random.between(1, 32); n > 0; --n) {
        bytes.push_back(static_cast<char>(random.below(256)));
      }
      break;
    default: {  // noise
      bytes.resize(random.below(256));
      for (auto& byte : bytes) byte = static_cast<char>(random.below(256));
    }
  }
}

}  // namespace

Network::Network(const Scenario& scenario, const Random& random, EventQueue& queue,
                 PrioritySchedule& schedule, Trace& trace, Endpoints& endpoints)
    : options_(scenario.network),
      names_(scenario.nodes),
      random_(random.fork(for_network)),
      queue_(queue),
      schedule_(schedule),
      trace_(trace),
      endpoints_(endpoints),
      radios_(scenario, random.fork(for_radios)),
      links_(names_.size()),
      blocked_(names_.size()) {
  if (scenario.deployment) traffic_.emplace(scenario);
  slow_ = random_.draw(options_.slow);
  loss_ = random_.draw(options_.loss);
  duplicate_ = random_.draw(options_.duplicate);
  reorder_ = random_.draw(options_.reorder);
  corrupt_ = random_.draw(options_.corrupt);
  bandwidth_ = random_.draw(options_.bandwidth);
  const auto node = [&](const std::string& name) {
    return static_cast<NodeIndex>(std::find(names_.begin(), names_.end(), name) - names_.begin());
  };
  for (const auto& link : options_.links) {
    const NodeIndex first = node(link.nodes[0]), second = node(link.nodes[1]);
    stated_[index_of(first, second)] = {link.up.content.get(), link.stays, link.up_delay};
    stated_[index_of(second, first)] = {link.down.content.get(), link.stays, link.down_delay};
  }
}

// Each direction has a luck of its own: what is sent elsewhere changes nothing here.
Random Network::random_of(NodeIndex from, NodeIndex to) const {
  return random_.fork(hash_bytes(names_[from] + '>' + names_[to]).low);
}

Network::Link Network::make_link(NodeIndex from, NodeIndex to) const {
  Link link;
  Random own = random_of(from, to);
  const Range<Duration> median = median_delay(from, to);
  link.median = own.draw(median);
  link.luck = Luck(own);
  if (from < to && !options_.asymmetric && median == median_delay(to, from)) {
    link.median = random_of(to, from).draw(median);  // both ways alike
  }
  if (const auto stated = stated_.find(index_of(from, to)); stated != stated_.end()) {
    link.recording = stated->second.recording;
    link.stays = stated->second.stays;
  }
  return link;
}

Range<Duration> Network::median_delay(NodeIndex from, NodeIndex to) const {
  if (const auto stated = stated_.find(index_of(from, to)); stated != stated_.end()) {
    if (stated->second.delay) return *stated->second.delay;
  }
  if (radios_.are_in_one_place(from, to)) return Range<Duration>::of(within_a_place);
  const auto by_radio = radios_.delay(from, to);
  const auto region_from = options_.region.find(names_[from]);
  const auto region_to = options_.region.find(names_[to]);
  if (region_from == options_.region.end() || region_to == options_.region.end()) {
    return by_radio ? Range<Duration>::of(*by_radio) : options_.delay;
  }
  return Range<Duration>::of(
      by_radio.value_or(Duration(0)) +
      options_.regions.content->one_way(region_from->second, region_to->second));
}

void Network::calm() {
  calm_ = true;
  slow_ = loss_ = duplicate_ = reorder_ = corrupt_ = Share{0};
}

void Network::begin_drip(NodeIndex from, NodeIndex to, std::uint64_t bytes_per_second) {
  Link& line = link(from, to);
  ++line.drips;
  line.drip = bytes_per_second;
}

void Network::end_drip(NodeIndex from, NodeIndex to) {
  if (--link(from, to).drips == 0) reconnect(from, to);
}

void Network::block(NodeIndex from, NodeIndex to) {
  blocked_[from].resize(names_.size());
  if (blocked_[from][to]++ > 0) return;
  if (Link* line = find(from, to)) line->survives_until = queue_.now() + undelivered_max;
}

void Network::unblock(NodeIndex from, NodeIndex to) {
  if (--blocked_[from][to] > 0) return;
  const Link* line = find(from, to);
  if (line == nullptr || queue_.now() < line->survives_until) return;
  Random random = Luck(random_of(from, to)).at(queue_.now());
  reconnect(from, to, Duration(random.between_signed(0, dial_pause_max.count())));
}

void Network::crash(NodeIndex node) {
  for (auto& [peer, line] : links_[node]) {
    line.crashed_connection = line.connection;
  }
  disconnect(node);
}

void Network::unplug(NodeIndex node) {
  disconnect(node);
  for (NodeIndex other = 0; other < names_.size(); ++other) {
    for (Link* line : {find(node, other), find(other, node)}) {
      if (line != nullptr) line->plugged_in_with = line->connection;
    }
  }
}

Duration Network::handshake_time(NodeIndex from, NodeIndex to) {
  const Link& line = link(from, to);
  const std::uint64_t rate = rate_of(line);
  const Duration greeting(
      rate == 0 ? 0 : static_cast<std::int64_t>(handshake_bytes * 1'000'000 / rate));
  return handshake_ways * line.median + greeting;
}

void Network::reconnect(NodeIndex from, NodeIndex to, Duration dialled_after) {
  for (const auto& [a, b] : {std::pair(from, to), std::pair(to, from)}) {
    if (find(a, b) == nullptr) continue;
    Link& line = *find(a, b);
    ++line.connection;
    line.ended_at.push_back(queue_.now());
    line.connected_at = queue_.now() + dialled_after + reconnect_after + handshake_time(a, b);
    line.free_at = line.last_arrival = queue_.now();
    line.waiting.clear();
    line.tcp.reset();
    if (traffic_) traffic_->disconnected({a, b});
    queue_.at(line.connected_at, [this, node = a, peer = b] {
      if (!blocked(peer, node)) return endpoints_.lost_connection(node, peer);
      link(peer, node).survives_until = {};  // the node notices when the link returns
    });
  }
}

void Network::cut_at(Duration time, NodeIndex from, NodeIndex to, Timeout timeout) {
  queue_.at(time, [this, from, to, timeout, connection = link(from, to).connection] {
    if (connection != link(from, to).connection) return;
    if (timeout == Timeout::silent && endpoints_.considers_reachable(to, from)) return;
    if (trace_.enabled()) {
      trace_.line(queue_.now(), "silent " + names_[from] + '>' + names_[to] + ", reconnects");
    }
    ++counters_.reconnected;
    reconnect(from, to);
  });
}

// One draw in any case, so that bursts change nothing else of a message's luck.
bool Network::draw_loss(Link& link, Random& random) const {
  if (options_.loss_burst <= 1 || loss_ == Share{0} || loss_.ppm >= Share::whole) {
    return random.chance(loss_);
  }
  const std::uint64_t ends = Share::whole / options_.loss_burst;
  const std::uint64_t begins = ends * loss_.ppm / (Share::whole - loss_.ppm);
  const std::uint64_t bad = link.bad ? Share::whole - ends : begins;
  link.bad =
      random.chance(Share{static_cast<std::uint32_t>(std::min<std::uint64_t>(bad, Share::whole))});
  return link.bad;
}

std::optional<Duration> Network::departure(Link& link, std::uint64_t bytes) const {
  if (link.recording != nullptr && (!calm_ || link.stays) && link.drips == 0) {
    return link.queue.departure(*link.recording, queue_.now(), bytes, options_.queue_bytes);
  }
  const std::uint64_t rate = rate_of(link);
  if (rate == 0) return queue_.now();
  while (!link.waiting.empty() && link.waiting.front() <= queue_.now()) link.waiting.pop_front();
  if (link.waiting.size() >= waiting_messages_max) return std::nullopt;
  const Duration start = std::max(queue_.now(), link.free_at);
  const auto waiting = static_cast<std::uint64_t>((start - queue_.now()).count());
  if (waiting > options_.queue_bytes * 1'000'000 / rate) return std::nullopt;
  link.free_at = start + Duration(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
  link.waiting.push_back(link.free_at);
  return link.free_at;
}

std::optional<Duration> Network::stall(NodeIndex from, NodeIndex to, Duration time) {
  const Link& line = link(from, to);
  const auto of_radios = radios_.stall(from, to, time);
  if (line.recording == nullptr || (calm_ && !line.stays)) return of_radios;
  return std::max(of_radios.value_or(Duration(0)), line.recording->stall(time));
}

std::optional<Duration> Network::tcp_departure(NodeIndex from, NodeIndex to, std::uint64_t bytes) {
  const Duration now = queue_.now(), none{0};
  Link& line = link(from, to);
  const auto queue_up = [&](std::uint64_t some) {
    const auto on_link = departure(line, some), by_radio = radios_.pass(from, to, some, now);
    return on_link && by_radio ? std::max(on_link, by_radio) : std::nullopt;
  };
  const auto departs = queue_up(Traffic::on_the_wire(bytes));
  if (!departs || !(line.tcp || stall(from, to, now) || stall(to, from, now))) return departs;

  const Duration back = link(to, from).median;
  if (!line.tcp) line.tcp.emplace(line.median + back);
  const Duration released = line.tcp->release(now);
  const Duration gap = stall(from, to, released).value_or(none);
  const Duration leaves = std::max(*departs, released + gap), arrives = leaves + line.median;
  const Duration gap_back = stall(to, from, arrives).value_or(none);
  if (gap + gap_back > undelivered_max) {
    cut_at(released + undelivered_max, from, to, Timeout::undelivered);
  }
  const auto packet = std::min(Traffic::on_the_wire(bytes), LinkTrace::opportunity_bytes);
  for (auto repeats = line.tcp->acknowledged_at(arrives + gap_back + back); repeats > 0;
       --repeats) {
    if (queue_up(packet) && traffic_) traffic_->repeated({from, to}, packet, now);
  }
  return leaves;
}

Duration Network::draw_delay(const Link& link, Random& random) {
  auto delay =
      random.lognormal(static_cast<std::uint64_t>(link.median.count()), options_.spread_ppm);
  if (random.chance(slow_)) delay = random.pareto(delay, options_.slow_alpha_ppm);
  return Duration(static_cast<std::int64_t>(delay));
}

void Network::send(NodeIndex from, NodeIndex to, std::string bytes, const char* kind) {
  ++counters_.sent;
  counters_.bytes += bytes.size();
  Recorder* const recorder = trace_.recorder();
  const std::size_t recorded = recorder == nullptr ? 0 : recorder->sent(from, to, kind, bytes);
  Link& line = link(from, to);
  Random random = line.luck.at(queue_.now());
  const bool lost = draw_loss(line, random);
  const bool reordered = random.chance(reorder_);
  const bool duplicated = random.chance(duplicate_);
  const bool spoiled = random.chance(corrupt_);
  const bool cut = blocked(from, to) || !endpoints_.is_listening(to);
  if (cut || lost) {
    ++counters_.lost;
    trace(cut ? "cut" : "lose", from, to, bytes, kind);
    if (recorder != nullptr) {
      recorder->ended(recorded, cut ? Recording::Fate::cut : Recording::Fate::lost);
    }
    return;
  }
  const auto departs =
      queue_.now() < line.connected_at ? std::nullopt : tcp_departure(from, to, bytes.size());
  if (!departs) {
    ++counters_.lost;
    trace("full", from, to, bytes, kind);
    if (recorder != nullptr) recorder->ended(recorded, Recording::Fate::dropped);
    return;
  }
  Duration arrival = *departs + draw_delay(line, random);
  const bool held = !reordered && schedule_.holds({from, to});
  if (reordered) {
    arrival += draw_delay(line, random);
  } else {
    if (!held && arrival - *departs - line.median > undelivered_max) {
      cut_at(*departs + undelivered_max, from, to, Timeout::undelivered);
    }
    arrival = std::max(held ? *departs : arrival, line.last_arrival);
    const Duration gives_up = std::max(queue_.now(), line.last_arrival) + silence_max;
    if (arrival > gives_up) cut_at(gives_up, from, to, Timeout::silent);
    line.last_arrival = arrival;
  }
  if (traffic_) traffic_->sent({from, to}, kind, bytes.size(), queue_.now(), arrival);
  if (duplicated) {
    ++counters_.duplicated;
    const std::size_t again = recorder == nullptr ? 0 : recorder->sent_again(recorded);
    queue_.at(arrival + draw_delay(line, random),
              arrival_of({from, to, bytes, kind, *departs, false, false, again}));
  }
  if (spoiled) {
    ++counters_.corrupted;
    spoil(bytes, random);
  }
  auto arrive =
      arrival_of({from, to, std::move(bytes), kind, *departs, !reordered, spoiled, recorded});
  held ? schedule_.hold({from, to}, arrival, std::move(arrive))
       : queue_.at(arrival, std::move(arrive));
}

EventQueue::Action Network::arrival_of(Packet sent) {
  const Link& line = link(sent.from, sent.to);
  return [this, &line, connection = line.connection, was_calm = calm_, sent_at = queue_.now(),
          packet = std::move(sent)]() mutable {
    Recorder* const recorder = trace_.recorder();
    const bool is_open = connection == line.connection;
    // A message that was still queued at the sender ends with its connection.
    const bool had_left = !is_open && packet.departs <= line.ended_at[connection];
    const bool survives =
        is_open || (had_left && (connection == line.crashed_connection || !packet.is_in_order));
    if (!survives || connection < line.plugged_in_with || blocked(packet.from, packet.to)) {
      ++counters_.lost;
      trace("cut", packet.from, packet.to, packet.bytes, packet.kind);
      if (recorder != nullptr) recorder->ended(packet.recorded, Recording::Fate::cut);
      return;
    }
    if (!was_calm) last_straggler_at_ = queue_.now();
    longest_transit_ = std::max(longest_transit_, queue_.now() - sent_at);
    trace(packet.spoiled ? "spoiled" : "deliver", packet.from, packet.to, packet.bytes,
          packet.kind);
    if (recorder != nullptr) recorder->handling(static_cast<std::ptrdiff_t>(packet.recorded));
    const bool received =
        endpoints_.deliver(packet.from, packet.to, connection, std::move(packet.bytes));
    ++(received ? counters_.delivered : counters_.lost);
    if (recorder == nullptr) return;
    recorder->handling(-1);
    recorder->ended(packet.recorded, !received        ? Recording::Fate::refused
                                     : packet.spoiled ? Recording::Fate::damaged
                                                      : Recording::Fate::delivered);
  };
}

void Network::trace(const char* what, NodeIndex from, NodeIndex to, const std::string& bytes,
                    const char* kind) {
  if (!trace_.enabled()) return;
  trace_.line(queue_.now(), std::string(what) + ' ' + names_[from] + '>' + names_[to] + ' ' + kind +
                                ' ' + std::to_string(bytes.size()) + "B " +
                                brief(hash_bytes(bytes)));
}

}  // namespace rejoin::simulation
