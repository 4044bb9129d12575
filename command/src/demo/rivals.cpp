#include "demo/rivals.h"

#include <chrono>
#include <nlohmann/json.hpp>
#include <span>
#include <thread>

namespace rejoin::demo {
namespace {

using Json = nlohmann::json;

constexpr auto between_turns = std::chrono::milliseconds(60);

// A question, the tool that the agent calls for it, and the answer with what it remembers.
struct Exchange {
  Region region;
  std::string_view session, user, question;
  std::string_view tool, arguments, result;
  std::string_view answer, preference, value;
};

constexpr Exchange exchanges_before[] = {
    {virginia, "delivery-13", "mia_r", "Where will order 6120 go?", "", "", "",
     "To your home, 4 Mill Lane.", "deliver_to", "4 Mill Lane"},
    {tokyo, "paint-14", "noor_h", "Which colour did I choose for my frame?", "", "", "",
     "Black. You can change that until tonight.", "colour", "black"},
    {frankfurt, "pickup-15", "olaf_e", "When can I pick up my bike?", "", "", "",
     "On Wednesday at noon.", "pickup", "Wed 12:00"},
};

constexpr Exchange exchanges_apart[] = {
    {tokyo, "delivery-13", "mia_r", "Please send it to my office instead.", "redirect_parcel",
     R"({"order": 6120, "to": "office"})", R"({"address": "88 Harbour Road"})",
     "It goes to your office, 88 Harbour Road.", "deliver_to", "88 Harbour Road"},
    {frankfurt, "pickup-15", "olaf_e", "I am away on Wednesday. Thursday morning?", "", "", "",
     "Thursday at 09:30, then.", "pickup", "Thu 09:30"},
    {virginia, "paint-14", "noor_h", "Make it green, please.", "paint_stock",
     R"({"colour": "green"})", R"({"in_stock": "forest green"})",
     "Your frame will be forest green.", "colour", "forest green"},
    {tokyo, "paint-14", "noor_h", "The app still says black. Do you have a blue?", "paint_stock",
     R"({"colour": "blue"})", R"({"in_stock": "midnight blue"})", "We will paint it midnight blue.",
     "colour", "midnight blue"},
    {virginia, "delivery-13", "mia_r", "Could it go to a parcel locker?", "redirect_parcel",
     R"({"order": 6120, "to": "locker"})", R"({"address": "Locker 31, Central Station"})",
     "Your parcel will wait in locker 31 at Central Station.", "deliver_to",
     "Locker 31, Central Station"},
    {tokyo, "pickup-15", "olaf_e", "The app still says Wednesday. Is there anything after work?",
     "free_slots", R"({"after": "16:30"})", R"({"slots": ["Fri 17:00"]})", rival_answer, "pickup",
     "Fri 17:00"},
};

class RivalPlay {
 public:
  explicit RivalPlay(const Cluster& cluster) : cluster_(cluster) {}

  Status play(std::span<const Exchange> exchanges) {
    for (const Exchange& exchange : exchanges) {
      for (const Json& request : requests_of(exchange)) {
        if (auto ok = write(exchange.region, request); !ok) return ok;
      }
    }
    return {};
  }

  Status await_all() const {
    for (std::size_t i = 0; i < region_count; ++i) {
      auto client = cluster_.connect(static_cast<Region>(i));
      if (!client) return client.error();
      for (const std::string& token : tokens_) {
        const auto there = client->call({{"command", "wait_token"}, {"token", token}});
        if (!there) return there.error();
      }
    }
    return {};
  }

 private:
  std::vector<Json> requests_of(const Exchange& exchange) {
    std::vector<Json> requests;
    const auto say = [&](std::string_view author, Json turn) {
      turn["author"] = author;
      const Json operation = {{"op", "turn"}, {"session", exchange.session}, {"turn", turn}};
      requests.push_back({{"command", "apply"},
                          {"space", space_name},
                          {"author", author},
                          {"ops", Json::array({operation})}});
    };
    say(exchange.user, {{"role", "user"}, {"content", exchange.question}});
    if (!exchange.tool.empty()) {
      const std::string id = "call-" + std::to_string(++calls_);
      const Json call = {{"id", id}, {"name", exchange.tool}, {"arguments", exchange.arguments}};
      say("agent", {{"role", "assistant"}, {"tool_calls", Json::array({call})}});
      say(exchange.tool, {{"role", "tool"},
                          {"tool_call_id", id},
                          {"name", exchange.tool},
                          {"content", exchange.result}});
    }
    say("agent", {{"role", "assistant"}, {"content", exchange.answer}});
    requests.back()["ops"].push_back({{"op", "preference"},
                                      {"session", exchange.session},
                                      {"name", exchange.preference},
                                      {"value", exchange.value}});
    return requests;
  }

  Status write(Region region, Json request) {
    std::this_thread::sleep_for(between_turns);
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    request["ops"][0]["turn"]["time"] = now / std::chrono::milliseconds(1);
    // Frankfurt and virginia hear each other all the time.
    if (region != tokyo) request["wait"]["peers"] = 1;
    auto client = cluster_.connect(region);
    if (!client) return client.error();
    const auto answer = client->call(request);
    if (!answer) return answer.error();
    tokens_[region] = answer->value("token", "");
    return {};
  }

  const Cluster& cluster_;
  std::array<std::string, region_count> tokens_;  // of each region's last write
  int calls_ = 0;
};

}  // namespace

Status play_rivals(Cluster& cluster) {
  RivalPlay play(cluster);
  if (auto ok = play.play(exchanges_before); !ok) return ok;
  if (auto ok = play.await_all(); !ok) return ok;
  if (auto ok = cluster.set_links(tokyo, false); !ok) return ok;
  if (auto ok = play.play(exchanges_apart); !ok) return ok;
  if (auto ok = cluster.set_links(tokyo, true); !ok) return ok;
  return play.await_all();
}

}  // namespace rejoin::demo
