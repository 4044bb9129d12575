// `rejoin feed`: what changes in a space of a running node, one JSON line an event, from where the
// last run stopped; printed, or published to a topic of Kafka.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "answer_fields.h"
#include "command.h"
#include "duration_option.h"
#include "feed_output.h"
#include "kafka/publisher.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/replace_file.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

constexpr int steps_a_request = 1000;
constexpr int follow_timeout_ms = 10'000;

struct FeedOptions {
  RunningSpace place;
  std::string cursor;
  std::string cursor_file;
  bool follow = false;
  KafkaOptions kafka;  // printed where it names no topic
  double confirm_within_s = 60;
};

// Empty where there is no such file yet.
std::string read_cursor(const std::string& file) {
  std::string cursor;
  std::getline(std::ifstream(file) >> std::ws, cursor);
  return cursor;
}

Status write_cursor(const std::string& file, const std::string& cursor) {
  auto kept = node::replace_file(file, cursor + "\n");
  if (kept) return {};
  Error error = std::move(kept).error();
  error.message = "the cursor " + error.message + "; choose another file with --cursor-file";
  return error;
}

std::string step_line(const json& step) { return node::plain_text(json_text(step)); }

// All of the steps, or none as far as anybody can tell. `keeps_count`: what is done is never
// printed again.
Status print(const std::vector<json>& steps, bool keeps_count, std::size_t& done) {
  std::string lines;
  for (const json& step : steps) lines += step_line(step) + "\n";
  Status printed = write_lines(STDOUT_FILENO, lines);
  if (printed && keeps_count) printed = settle_lines(STDOUT_FILENO);
  done = printed ? steps.size() : 0;
  return printed;
}

// Names a step for ever, so that whoever gets it twice can tell.
std::string key_of(const std::string& space, const json& step) {
  if (!step.contains("missing")) return space + "/" + text_of(step, "event");
  const json missing = object_of(step, "missing");
  return space + "/missing/" + text_of(missing, "replica") + ":" +
         number_text(integer_of(missing, "first")) + "-" + number_text(integer_of(missing, "last"));
}

// `done`: how many of the steps, the first, are where they should be.
Status publish(KafkaPublisher& kafka, const std::string& space, const std::vector<json>& steps,
               std::size_t& done) {
  std::vector<KafkaMessage> messages;
  for (const json& step : steps) messages.push_back({key_of(space, step), step_line(step)});
  return kafka.publish(messages, done);
}

int run_feed(const FeedOptions& options) {
  std::unique_ptr<KafkaPublisher> kafka;
  if (!options.kafka.topic.empty()) {
    auto opened = KafkaPublisher::open(options.kafka);
    if (!opened) return fail(opened.error());
    kafka = *std::move(opened);
  }
  std::string cursor = options.cursor;
  if (!options.cursor_file.empty()) cursor = read_cursor(options.cursor_file);
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  json request{{"command", "feed"}, {"limit", steps_a_request}};
  auto whole = options.place.request(*client, std::move(request));
  if (!whole) return fail(whole.error());
  while (true) {
    (*whole)["cursor"] = cursor;
    (*whole)["timeout_ms"] = options.follow ? follow_timeout_ms : 0;
    const auto answer = client->call(*whole);
    if (!answer) return fail(answer.error());
    const std::vector<json> steps = objects_of(*answer, "steps");
    std::size_t done = 0;
    const Status given = kafka ? publish(*kafka, text_of(*whole, "space"), steps, done)
                               : print(steps, !options.cursor_file.empty(), done);
    if (done > 0) cursor = text_of(steps[done - 1], "cursor");
    if (done > 0 && !options.cursor_file.empty()) {
      if (auto kept = write_cursor(options.cursor_file, cursor); !kept) return fail(kept.error());
    }
    if (!given) return fail(given.error());
    if (steps.empty() && !options.follow) return exit_done;
  }
}

}  // namespace

void add_feed_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("feed", "Stream a space's events as JSON Lines, or publish them to Kafka");
  auto options = std::make_shared<FeedOptions>();
  options->place.add_space_options(*command);
  auto* cursor =
      command->add_option("--from", options->cursor, "Start after the event with this cursor")
          ->type_name("CURSOR");
  command
      ->add_option("--cursor-file", options->cursor_file,
                   "Resume from the cursor in this file and keep it updated")
      ->type_name("FILE")
      ->excludes(cursor);
  command->add_flag("--follow", options->follow, "Keep waiting for new events until interrupted");
  auto* brokers = command
                      ->add_option("--kafka", options->kafka.brokers,
                                   "Publish to Kafka through these bootstrap brokers")
                      ->type_name("HOST:PORT,...");
  auto* topic = command->add_option("--topic", options->kafka.topic, "Publish to this topic")
                    ->type_name("NAME")
                    ->needs(brokers);
  brokers->needs(topic);
  command
      ->add_option("--partition", options->kafka.partition,
                   "Publish to this partition; Kafka orders events per partition")
      ->type_name("NUMBER")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str()
      ->needs(topic);
  command
      ->add_option("--kafka-option", options->kafka.settings,
                   "Set a librdkafka option, such as security.protocol=ssl (repeatable)")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->needs(topic);
  command
      ->add_option("--confirm-within", options->confirm_within_s,
                   "Fail if Kafka acknowledges nothing for this many seconds")
      ->type_name("SECONDS")
      ->transform(duration_in_seconds())
      ->check(CLI::Range(1.0, 86'400.0))
      ->capture_default_str()
      ->needs(topic);
  command->footer(
      "Requires a space with history (see docs/concepts/history.md). Events are emitted in causal\n"
      "order. A line with `missing` lists writes whose events no peer can supply; reread the\n"
      "state when you receive one.\n\n"
      "Delivery is at least once: after a crash, events may be repeated but are never skipped.\n"
      "The cursor is saved after the lines have been synced to disk, read from the pipe or\n"
      "acknowledged by the brokers. A Kafka message's key consists of the space name and the\n"
      "event ID, so a repeated event has the same key.\n\n"
      "Examples:\n"
      "  rejoin feed --config node.toml > events.jsonl\n"
      "  rejoin feed --config node.toml --follow --cursor-file index.cursor | my-indexer\n"
      "  rejoin feed --config node.toml --follow --cursor-file bus.cursor \\\n"
      "      --kafka broker1:9092,broker2:9092 --topic sessions\n\n"
      "Exit codes: 0 success, 1 the node is unreachable, the events are unavailable or Kafka\n"
      "rejects them, 2 usage error.");
  command->callback([options, &exit_code] {
    options->kafka.confirm_within = std::chrono::ceil<std::chrono::seconds>(
        std::chrono::duration<double>(options->confirm_within_s));
    exit_code = run_feed(*options);
  });
}

}  // namespace rejoin::command
