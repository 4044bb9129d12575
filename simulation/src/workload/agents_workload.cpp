#include "workload/agents_workload.h"

#include <deque>

#include "network/places.h"
#include "rejoin/crdt/agent/session.h"
#include "rejoin/simulation/recorded_sessions.h"
#include "wording/amounts.h"

namespace rejoin::simulation {
namespace {

constexpr char common_space[] = "main";

// Words of a made-up language, some much more frequent than others: it packs as prose does.
std::string made_up_text(std::uint64_t bytes, Random& random) {
  constexpr std::string_view letters = "etaoinshrdlucmfw";
  std::string text;
  while (text.size() < bytes) {
    Random word(random.log_uniform(1, 5'000));
    for (auto left = word.between(2, 8); left > 0; --left) {
      text += letters[word.below(letters.size())];
    }
    text += ' ';
  }
  text.resize(bytes);
  return text;
}

// How long it takes from now until the place has been open for so long.
Duration after_open_time(const Agents& kind, Duration now, Duration open) {
  const Duration hours = a_day - (kind.opens - kind.closes + a_day) % a_day;
  const Duration since_opening = (now - kind.opens + a_day) % a_day;
  const Duration in_all = std::min(since_opening, hours) + open;
  return in_all / hours * a_day + in_all % hours - since_opening;
}

class AgentsWorkload final : public Workload {
 public:
  explicit AgentsWorkload(const Scenario& scenario) {
    std::map<NodeIndex, std::uint64_t> numbers;
    for (const Agents& kind : scenario.deployment->agents) {
      const std::set<NodeIndex> keepers = nodes_called(scenario, kind.kept_at);
      for (const NodeIndex node : nodes_called(scenario, kind.at)) {
        std::string space = common_space;
        if (!keepers.empty()) {
          space = "sessions" + std::to_string(spaces_.size());
          spaces_.push_back({space, true, keepers});
          spaces_.back().nodes.insert(node);
        }
        for (std::uint64_t i = 0; i < kind.count; ++i) {
          const std::string name = "agent " + std::to_string(++numbers[node]);
          agents_.push_back({agents_.size(), &kind, node, name, space});
        }
      }
    }
  }

  std::vector<Space> spaces() const override { return spaces_; }

  void start(Cluster& cluster) override {
    cluster_ = &cluster;
    for (Agent& one : agents_) {
      if (cluster.begin_step(one.number, 0)) wait(one);
    }
  }

 private:
  struct Agent {
    std::uint64_t number;
    const Agents* kind;
    NodeIndex node;
    std::string name, space;
    std::uint64_t steps = 0, session = 0, turn = 0;
    const RecordedSession* recorded = nullptr;
    std::deque<std::pair<Duration, std::string>> to_remove = {};  // when, which session
  };

  void wait(Agent& one) {
    const Duration pause = cluster_->random().exponential(one.kind->every);
    cluster_->after(after_open_time(*one.kind, cluster_->now(), pause), [this, &one] {
      if (cluster_->healing()) return;
      const bool is_taken = cluster_->begin_step(one.number, ++one.steps);
      wait(one);
      if (!is_taken) return;
      cluster_->reachable(one.node) ? speak(one) : cluster_->count("turns whose node was down");
    });
  }

  agent::Turn next_turn(Agent& one) {
    Random& random = cluster_->random();
    if (const auto& sessions = one.kind->sessions.content) {
      if (one.turn == 0) one.recorded = &sessions->all[random.below(sessions->all.size())];
      return one.recorded->turns[one.turn];
    }
    const std::uint64_t bytes = random.draw(one.kind->turn_bytes);
    return {.role = one.turn % 2 == 0 ? agent::Role::user : agent::Role::assistant,
            .content = made_up_text(bytes, random)};
  }

  void speak(Agent& one) {
    const Agents& kind = *one.kind;
    const Duration now = cluster_->now();
    const std::string session = std::to_string(one.number) + '-' + std::to_string(one.session);
    commit(one, one.space, [&](Transaction& transaction) {
      for (auto& old = one.to_remove; !old.empty() && old.front().first <= now; old.pop_front()) {
        MapRef sessions = transaction.root().map(agent::sessions_map);
        if (Status gone = sessions.remove(old.front().second, Type::map); !gone) return gone;
      }
      return agent::SessionRef(transaction, session).append(next_turn(one));
    });
    if (++one.turn >= (one.recorded != nullptr ? one.recorded->turns.size() : kind.turns)) {
      one.turn = 0;
      ++one.session;
      if (kind.keep > Duration(0)) one.to_remove.emplace_back(now + kind.keep, session);
    }
    if (!cluster_->random().chance(kind.shared)) return;
    const std::string key = "key" + std::to_string(cluster_->random().below(kind.shared_keys));
    commit(one, common_space, [&](Transaction& transaction) {
      return transaction.root().map("shared").reg(key).set(session);
    });
  }

  void commit(const Agent& one, const std::string& space,
              const std::function<Status(Transaction&)>& write) {
    const auto committed = cluster_->transact(one.node, space, one.name, write);
    if (committed.ok()) return;
    cluster_->fail(Promise::accepted_writes, "a turn at " + cluster_->node_name(one.node) +
                                                 " was rejected: " + committed.error().to_string());
  }

  Cluster* cluster_ = nullptr;
  std::vector<Space> spaces_{{common_space, true}};
  std::vector<Agent> agents_;
};

}  // namespace

std::unique_ptr<Workload> make_agents_workload(const Scenario& scenario) {
  return std::make_unique<AgentsWorkload>(scenario);
}

}  // namespace rejoin::simulation
