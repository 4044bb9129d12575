// Reading and writing by hand: names, files and questions as people type them.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "node_process.h"
#include "process.h"
#include "terminal.h"

namespace rejoin {
namespace by_hand_test {

using nlohmann::json;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

class ByHand : public testing::Test {
 protected:
  ByHand() { node.start(); }
  Finished ask(std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.begin() + 1, {"--socket", node.socket()});
    const std::string file = files.file("input");
    std::ofstream(file, std::ios::binary) << input;
    Process process(arguments, {}, [&] { ::dup2(::open(file.c_str(), O_RDONLY), STDIN_FILENO); });
    const int exit_code = process.wait();
    return Finished{exit_code, process.out(), process.err()};
  }
  json get(const std::string& path) {
    const Finished got = ask({"get", path});
    EXPECT_EQ(got.exit_code, 0) << path << ": " << got.err;
    return got.exit_code == 0 ? json::parse(got.out) : json();
  }
  void write(const std::vector<std::string>& arguments, const std::string& input = "") {
    const Finished done = ask(arguments, input);
    EXPECT_EQ(done.exit_code, 0) << done.err;
    EXPECT_EQ(done.out, "");
  }
  void turn_of(const std::string& session) {
    const json turn = {{"role", "user"}, {"content", session}};
    node.call({{"command", "apply"},
               {"space", "s"},
               {"ops", {{{"op", "turn"}, {"session", session}, {"turn", turn}}}}});
  }

  NodeProcess node{"a"};
  TempDirectory files;
};

// ---- Names ----

TEST_F(ByHand, names_of_other_systems_are_found_as_they_read) {
  const std::vector<std::string> names = {"telegram:4711",
                                          "https://shop.example/t/9",
                                          "a/b",
                                          "100%",
                                          "say \"hi\" to 'us'",
                                          "text:7",
                                          "c:\\dir\\x",
                                          "50%2F"};
  for (const std::string& name : names) turn_of(name);
  for (const std::string& name : names) {
    EXPECT_THAT(get("/sessions/" + name).dump(), HasSubstr("content")) << name;
    write({"set", "/sessions/" + name + "/user", name});
    EXPECT_EQ(get("/sessions/" + name + "/user"), name);
  }
  EXPECT_EQ(get("/sessions").size(), names.size()) << "and nothing came to be beside them";
}

TEST_F(ByHand, a_new_name_may_hold_all_but_a_slash) {
  write({"set", "/users/telegram:4711", "ada"});
  write({"set", "/users/with blanks & \"quotes\"", "bob"});
  write({"set", "/users/100%", "eve"});
  write({"set", "/users/%C3%BC", "x"});
  write({"set", "/users/a%2Fb", "y"});
  EXPECT_EQ(get("/users"), json({{"telegram:4711", "ada"},
                                 {"with blanks & \"quotes\"", "bob"},
                                 {"100%", "eve"},
                                 {"ü", "x"},
                                 {"a/b", "y"}}));
  const Finished refused = ask({"set", "/users/https://shop.example/t/9", "z"});
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.err, HasSubstr("as in /https%3A%2F%2Fshop.example%2Ft%2F9"));
  write({"set", "/users/https%3A%2F%2Fshop.example%2Ft%2F9", "z"});
  EXPECT_EQ(get("/users/https://shop.example/t/9"), "z");
}

TEST_F(ByHand, what_a_path_says_by_its_rules_comes_first) {
  write({"set", "/", R"({"a": {"b": 1}, "a/b": 2, "a%2Fc": 3})"});
  EXPECT_EQ(get("/a/b"), 1);
  EXPECT_EQ(get("/a%2Fb"), 2);
  EXPECT_EQ(get("/a%2Fc"), 3);
  write({"set", "/counter:calls", "5"});
  EXPECT_EQ(get("/counter:calls"), 5);
  write({"set", "/a/new", "4"});
  EXPECT_EQ(get("/a/"), json({{"b", 1}, {"new", 4}}));
}

TEST_F(ByHand, names_that_look_the_same_are_the_same) {
  const std::string composed = "M\xC3\xBCller", decomposed = "Mu\xCC\x88ller";
  write({"set", "/files/" + decomposed, "1"});
  EXPECT_EQ(get("/files/" + composed), 1);
  write({"set", "/files/" + composed, "2"});
  EXPECT_EQ(get("/files"), json({{decomposed, 2}}));
  const Finished latin = ask({"set", "/files/M\xFCller", "3"});
  EXPECT_EQ(latin.exit_code, 1);
  EXPECT_THAT(latin.err, HasSubstr("UTF-8"));
}

// ---- Files and standard input ----

TEST_F(ByHand, what_get_printed_is_written_back) {
  json notes;
  for (int i = 0; i < 4; ++i) notes["n" + std::to_string(i)] = std::string(60'000, 'x');
  const std::string text = notes.dump(2) + "\n", file = files.file("notes.json");
  std::ofstream(file) << text;
  write({"set", "/notes", "-"}, text);
  EXPECT_EQ(get("/notes"), notes);
  write({"set", "/copy", "--file", file});
  EXPECT_EQ(get("/copy"), notes);
  write({"import", "/third"}, text);
  write({"import", "/third", file});
  EXPECT_EQ(get("/third"), notes);
}

TEST_F(ByHand, a_text_is_read_without_its_last_line_end_unless_it_is_asked_for_as_it_is) {
  write({"set", "/user", "-"}, "ada\n");
  EXPECT_EQ(get("/user"), "ada");
  write({"set", "/user", "-"}, "12\r\n");
  EXPECT_EQ(get("/user"), 12);
  write({"set", "--text", "/user", "--file", files.file("input")}, "{a}\n");
  EXPECT_EQ(get("/user"), "{a}\n");
  write({"set", "--text", "/user", "-"}, "ada");
  EXPECT_EQ(get("/user"), "-");
  const Finished half = ask({"set", "/user", "-"}, "{\"a\": ");
  EXPECT_EQ(half.exit_code, 2);
  EXPECT_THAT(half.err, HasSubstr("looks like JSON but is invalid"));
  EXPECT_EQ(ask({"set", "/user", "x", "--file", "y"}).exit_code, 2);
  EXPECT_EQ(ask({"set", "/user", "--file", "/nonexistent"}).exit_code, 1);
}

TEST_F(ByHand, an_import_adds_and_replaces_only_when_told_to) {
  write({"import"}, R"({"users": {"ada": 1}})");
  write({"import", "/users"}, R"({"bob": 2})");
  EXPECT_EQ(get("/users"), json({{"ada", 1}, {"bob", 2}}));
  write({"import", "--replace", "/users"}, R"({"eve": 3})");
  EXPECT_EQ(get("/"), json({{"users", {{"eve", 3}}}}));
  std::ofstream(files.file("all.json")) << R"({"more": 4})";
  write({"import", std::filesystem::relative(files.file("all.json"))});
  EXPECT_EQ(get("/more"), 4);
  const Finished no_object = ask({"import", "/users"}, "[1]");
  EXPECT_EQ(no_object.exit_code, 1);
  EXPECT_THAT(no_object.err, HasSubstr("rejoin set"));
  EXPECT_EQ(ask({"import", "/users"}, "{").exit_code, 1);
}

// ---- Looking and removing ----

TEST_F(ByHand, ls_names_what_is_there_and_remove_takes_one_away) {
  write({"set", "/", R"({"a/b": 1, "counted": {"x": 1}, "telegram:4711": {}})"});
  write({"set", "/counter:calls", "5"});
  EXPECT_EQ(ask({"ls"}).out, "a/b\ncalls\ncounted\ntelegram:4711\n");
  EXPECT_EQ(ask({"ls", "--types"}).out,
            "register:a%2Fb\ncounter:calls\nmap:counted\nmap:telegram%3A4711\n");
  EXPECT_EQ(ask({"ls", "/telegram:4711"}).out, "");
  EXPECT_EQ(ask({"ls", "/none"}).exit_code, 1);
  EXPECT_THAT(ask({"ls", "/calls"}).err, HasSubstr("is a counter"));
  write({"remove", "/calls"});
  write({"remove", "/a/b"});
  write({"remove", "/counted"});
  EXPECT_EQ(get("/"), json({{"telegram:4711", json::object()}}));
  const Finished gone = ask({"remove", "/calls"});
  EXPECT_EQ(gone.exit_code, 1);
  EXPECT_THAT(gone.err, HasSubstr("nothing exists at this path"));
  EXPECT_EQ(ask({"remove", "/"}).exit_code, 1);
}

TEST_F(ByHand, what_the_system_keeps_is_written_over_by_nobody) {
  write({"set", "/secret", "1"});
  EXPECT_EQ(ask({"erase", "/secret"}).exit_code, 0);
  const std::string done = "done     a";
  const auto deadline = std::chrono::steady_clock::now() + Process::patience;
  std::string before;
  do {  // the node does it in a moment
    before = ask({"erasures"}).out;
  } while (before.find(done) == std::string::npos && std::chrono::steady_clock::now() < deadline);
  ASSERT_THAT(before, HasSubstr(done));
  const std::string whole = ask({"get"}).out;
  write({"set", "--yes", "/", R"({"a": 1})"});
  write({"import", "--replace", "--yes", "/"}, whole);
  write({"set", "--yes", "/", "{}"});
  EXPECT_EQ(ask({"remove", "/rejoin.erasures"}).exit_code, 1);
  EXPECT_EQ(ask({"set", "/rejoin.erasures", "{}"}).exit_code, 1);
  EXPECT_EQ(ask({"import", "--replace", "/rejoin.erasures"}, "{}").exit_code, 1);
  EXPECT_EQ(ask({"erasures"}).out, before);
}

TEST_F(ByHand, a_scratchpad_and_a_pool_can_be_made) {
  write({"set", "/sessions/s1/text:scratchpad", "notes"});
  write({"set", "/sessions/s1/scratchpad", "notes, more"});
  write({"set", "/budgets/gpu/bounded_counter:pool", "1000"});
  write({"set", "/budgets/gpu/pool", "900"});
  EXPECT_EQ(get("/sessions/s1/text:scratchpad"), "notes, more");
  EXPECT_EQ(get("/budgets/gpu/bounded_counter:pool"), 900);
}

TEST_F(ByHand, ls_names_all_of_many) {
  json many;
  for (int i = 1000; i < 3500; ++i) many["n" + std::to_string(i)] = i;
  write({"import", "/many"}, many.dump());
  const std::string names = ask({"ls", "/many"}).out;
  EXPECT_EQ(lines(names), 2500u);
  EXPECT_TRUE(names.ends_with("n3498\nn3499\n"));
}

// ---- What cannot be taken back ----

// Types an answer where the command asks, and gives its exit code.
int answered(const std::vector<std::string>& arguments, const std::string& answer,
             const std::string& asked) {
  std::vector<std::string> command{rejoin_program()};
  command.insert(command.end(), arguments.begin(), arguments.end());
  Terminal terminal(command, 24, 80, "vt100");
  EXPECT_THAT(terminal.read_until("[y/N] "), HasSubstr(asked));
  terminal.type(answer + "\n");
  return terminal.wait();
}

TEST_F(ByHand, a_person_is_asked_before_a_whole_space_is_replaced) {
  write({"set", "/", R"({"users": 1, "notes": 2})"});
  const std::vector<std::string> set{"set", "--socket", node.socket(), "/", "{}"};
  std::ofstream(files.file("input")) << "{}";
  EXPECT_EQ(answered(set, "", "contents of space s on all nodes: notes, users."), 1);
  EXPECT_EQ(answered({"import", "--replace", "--socket", node.socket(), "/", files.file("input")},
                     "no", "entire contents of space s"),
            1);
  EXPECT_EQ(get("/"), json({{"users", 1}, {"notes", 2}}));
  EXPECT_EQ(answered(set, "y", "entire contents of space s"), 0);
  EXPECT_EQ(get("/"), json::object());
  // Nothing to lose, not all of it, or told to: no question.
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"/", R"({"a": 1})"}, {"/a", "2"}, {"--yes", "/", "{}"}}) {
    std::vector<std::string> command{rejoin_program(), "set", "--socket", node.socket()};
    command.insert(command.end(), words.begin(), words.end());
    EXPECT_EQ(Terminal(command, 24, 80, "vt100").wait(), 0) << words.back();
  }
}

TEST_F(ByHand, a_script_on_a_terminal_is_refused_without_a_question) {
  write({"set", "/users", "1"});
  const std::string command = rejoin_program() + " set --socket " + node.socket() + " / '{}'; true";
  Terminal script({"bash", "-c", command}, 24, 80, "vt100");
  EXPECT_EQ(script.wait(), 0);
  EXPECT_EQ(get("/"), json({{"users", 1}}));
}

}  // namespace by_hand_test
}  // namespace rejoin
