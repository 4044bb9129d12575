#include "application/bridge.h"

#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

#include "application/application.h"
#include "application/client_links.h"
#include "application/node_process.h"
#include "rejoin/crdt/base64.h"
#include "server/io/socket_lines.h"
#include "timeline/recorder.h"
#include "timeline/streams.h"

namespace rejoin::simulation {
namespace {

using nlohmann::json;

FaultKind fault_kind_named(const std::string& name) {
  for (int number = 0; number < fault_kinds; ++number) {
    if (const auto kind = static_cast<FaultKind>(number); to_string(kind) == name) return kind;
  }
  throw std::invalid_argument("unknown kind of fault \"" + name + '"');
}

class Bridge final : public Application {
 public:
  explicit Bridge(int socket) : socket_(socket) {}

  void start(Cluster& /*cluster*/) override {
    links_ = std::make_unique<ClientLinks>(*this, Random(seed()).fork(for_application),
                                           std::bind_front(&Bridge::deliver, this));
    cluster().after(Duration(0), [this] { take_turn({{"begin", describe_run()}}); });
  }

  void stop() override {
    Application::stop();
    if (turns_ > 0) send({{"end", {{"ok", !cluster().failed()}}}});
  }

  std::uint64_t activity() const override { return Application::activity() + turns_; }

 private:
  json describe_run() const {
    const Scenario& scenario = cluster().scenario();
    json steps;
    if (scenario.workload.steps) {
      steps = json::array();
      for (const auto& [client, step] : *scenario.workload.steps) steps.push_back({client, step});
    }
    return {{"seed", seed()},
            {"nodes", scenario.nodes},
            {"wall_us", epoch_micros},
            {"duration_us", scenario.duration.count()},
            {"converge_within_us", scenario.converge_within.count()},
            {"token", application_token},
            {"steps", std::move(steps)}};
  }

  // ---- Turns ----

  void healed() override { add_event({"healing"}); }

  void deliver(std::uint64_t id, const ClientLinks::Packet& packet) {
    using Kind = ClientLinks::Packet::Kind;
    if (packet.kind == Kind::data) return add_event({"data", id, base64_encode(packet.bytes)});
    const bool is_connected = packet.kind == Kind::connected;
    add_event({is_connected                   ? "connected"
               : packet.kind == Kind::refused ? "refused"
                                              : "closed",
               id});
  }

  void add_event(json::array_t event) {
    events_.push_back(std::move(event));
    if (events_.size() > 1) return;
    cluster().after(Duration(0), [this] {
      if (!events_.empty()) take_turn(json::object());
    });
  }

  void take_turn(json turn) {
    if (is_done_) return;
    ++turns_;
    turn["now"] = cluster().now().count();
    turn["events"] = std::exchange(events_, {});
    send(turn);
    const Result<std::string> line =
        node::read_socket_line(socket_, received_, node::SteadyTime::max());
    if (!line) leave();
    try {
      const json answer = json::parse(*line);
      for (const json& command : answer.at("commands")) {
        if (!cluster().failed()) execute(command);
      }
      set_timer(answer.at("wake_at"));
    } catch (const std::exception& failure) {
      cluster().fail("the application's commands are valid", failure.what());
    }
  }

  void send(const json& message) const {
    if (!write_all(socket_, message.dump() + '\n')) leave();
  }

  // No further run can be made, and no result would be read.
  [[noreturn]] static void leave() {
    std::fputs("rejoin: the application has closed its connection to the simulator\n", stderr);
    std::_Exit(1);
  }

  void set_timer(const json& time) {
    const Duration wanted = time.is_null() ? Duration::max() : Duration(time.get<std::int64_t>());
    if (std::exchange(wake_at_, wanted) == wanted || wanted == Duration::max()) return;
    cluster().after(wanted - cluster().now(), [this, wanted] {
      if (wake_at_ != wanted) return;
      wake_at_ = Duration::max();
      take_turn(json::object());
    });
  }

  // ---- Commands ----

  NodeIndex node_named(const json& name) const {
    if (std::ranges::count(cluster().scenario().nodes, name.get<std::string>()) == 0)
      throw std::invalid_argument("the scenario has no node " + name.dump());
    return cluster().node_index(name);
  }

  void execute(const json& command) {
    const std::string name = command.at(0);
    if (name == "connect") {
      const bool is_http = command.at(3) == "http";
      links_->connect(command.at(1), node_named(command.at(2)),
                      is_http ? ClientProtocol::http : ClientProtocol::admin);
    } else if (name == "send") {
      send_bytes(command.at(1), command.at(2));
    } else if (name == "close") {
      links_->close(command.at(1));
    } else if (name == "step") {
      cluster().begin_step(command.at(1), command.at(2));
    } else if (name == "check") {
      cluster().check(property_kind(command.at(1)), command.at(2), command.at(3), command.at(4));
    } else if (name == "fail") {
      cluster().fail(command.at(1).get<std::string>(), command.at(2));
    } else if (name == "narrate") {
      const json& node = command.at(1);
      cluster().narrate(node.is_null() ? std::nullopt : std::optional(node_named(node)),
                        command.at(2));
    } else if (name == "group") {
      if (recorder() != nullptr) recorder()->group(command.at(1), command.at(2), command.at(3));
    } else if (name == "inject") {
      const Status injected = inject({.kind = fault_kind_named(command.at(1)),
                                      .lasts = Duration(command.at(3).get<std::int64_t>()),
                                      .nodes = command.at(2),
                                      .jump = Duration(command.at(4).get<std::int64_t>())});
      if (!injected) throw std::invalid_argument(injected.error().message);
    } else if (name == "end_faults") {
      end_faults();
    } else if (name == "heal") {
      heal();
    } else if (name == "await_convergence") {
      when_converged([this] { add_event({"converged"}); });
    } else if (name == "done") {
      is_done_ = true;
      links_->close_all();
      finish();
    } else {
      throw std::invalid_argument("unknown command " + name);
    }
  }

  static PropertyKind property_kind(const json& name) {
    if (name == "always") return PropertyKind::always;
    if (name == "eventually") return PropertyKind::eventually;
    if (name == "sometimes") return PropertyKind::sometimes;
    throw std::invalid_argument("unknown kind of property " + name.dump());
  }

  void send_bytes(std::uint64_t id, const std::string& base64) {
    auto bytes = base64_decode(base64);
    if (!bytes) throw std::invalid_argument("the bytes to send are not base64");
    if (is_observed()) {
      cluster().trace("client sends " + std::to_string(bytes->size()) + " bytes on connection " +
                      std::to_string(id) + ", hash " + brief(hash_bytes(*bytes)));
    }
    links_->send(id, *std::move(bytes));
  }

  const int socket_;
  std::string received_;
  std::unique_ptr<ClientLinks> links_;
  json::array_t events_;
  Duration wake_at_ = Duration::max();
  std::uint64_t turns_ = 0;
  bool is_done_ = false;
};

}  // namespace

std::function<std::unique_ptr<Workload>()> bridged_application(int socket) {
  return [socket]() -> std::unique_ptr<Workload> { return std::make_unique<Bridge>(socket); };
}

}  // namespace rejoin::simulation
