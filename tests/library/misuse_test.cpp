// Mistakes with transactions, views, handles and the process.
#include <sys/wait.h>
#include <unistd.h>

#include <barrier>
#include <filesystem>
#include <tuple>

#include "embedded.h"

namespace rejoin::node {
namespace {

using Misuse = Embedded;

class MisuseAborts : public testing::Test {
 protected:
  MisuseAborts() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

  Node node = open_in_memory();
  Space space = node.space("main").value();
};

// Returns the wait status of a child process that runs `body`.
int status_of_child(const std::function<void()>& body) {
  const pid_t child = fork();
  if (child == 0) {
    body();
    _exit(0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return status;
}

TEST_F(Misuse, a_callback_cannot_end_its_transaction) {
  {
    Node node = open();
    Space space = node.space("main").value();
    for (const bool commits : {true, false}) {
      for (const Status& returned : {Status(), Status(make_error(ErrorCode::busy, "later"))}) {
        const auto write = [&](Transaction& transaction) -> Status {
          REJOIN_TRY(add_one(transaction));
          commits ? void(transaction.commit()) : transaction.abort();
          REJOIN_TRY(add_one(transaction));
          return returned;
        };
        const ErrorCode expected = returned ? ErrorCode::invalid_argument : ErrorCode::busy;
        EXPECT_EQ(space.transact(write).error().code, expected);
        EXPECT_EQ(space.write_defaults(write).error().code, expected);
      }
    }
    EXPECT_EQ(count_of(space), 0);
    must(space.transact(add_one)->wait_durable(patience));
  }
  EXPECT_EQ(count_of(open().space("main").value()), 1);
}

TEST_F(Misuse, a_change_of_the_working_directory_loses_no_write) {
  const auto before = std::filesystem::current_path();
  // The absolute path of the second one's socket is too long for a socket.
  for (const std::string& home :
       {directory.path(), directory.path() + "/" + std::string(120, 'd')}) {
    std::filesystem::create_directories(home + "/elsewhere");
    std::filesystem::current_path(home);
    const NodeOptions relative = stored_options("data");
    {
      Node node = Node::open(relative).value();
      std::filesystem::current_path("elsewhere");
      must(node.reload(relative));
      must(node.space("main")->transact(add_one)->wait_durable(patience));
      must(Attachments(*node.space("main")).add("content"));
      EXPECT_EQ(node.directory(), home + "/data/a");
    }
    EXPECT_TRUE(std::filesystem::is_empty("."));
    std::filesystem::current_path(home);
    EXPECT_EQ(count_of(Node::open(relative)->space("main").value()), 1);
  }
  std::filesystem::current_path(before);
}

TEST_F(Misuse, a_forked_child_may_destroy_everything_without_harm_to_the_parent) {
  struct Objects {
    Node node;
    Space space = node.space("main").value();
    Subscription watch = space.watch(Path(), [](const ChangeNotice&) {});
    AttachmentWriter writer = Attachments(space).create().value();
    std::unique_ptr<HeldFiles> files = node.hold_files().value();
  };
  std::unique_ptr<Objects> objects(new Objects{open()});
  must(objects->writer.write("content"));

  EXPECT_EQ(status_of_child([&] { objects.reset(); }), 0);

  must(objects->writer.finish());
  must(objects->space.transact(add_one)->wait_durable(patience));
  EXPECT_TRUE(std::filesystem::exists(objects->node.admin_socket()));
}

TEST_F(MisuseAborts, in_a_forked_child) {
  const Receipt receipt = space.transact(add_one).value();
  const std::function<void()> uses[] = {[&] { std::ignore = space.transact(add_one); },
                                        [&] { count_of(space); },
                                        [&] { std::ignore = receipt.wait_durable(patience); },
                                        [&] { node.metrics(); }, [&] { node.stop(); }};
  for (const auto& use : uses) {
    EXPECT_EXIT(_exit(WTERMSIG(status_of_child(use))), testing::ExitedWithCode(SIGABRT),
                "^rejoin: a node was used in the child of a fork");
  }
}

TEST_F(MisuseAborts, for_a_view_after_its_callback) {
  const char* const message = "^rejoin: a view or reference was used after its read";
  CounterRef reference;
  must(space.transact([&](Transaction& t) { return (reference = t.root().counter("n")).add(1); }));
  EXPECT_DEATH(std::ignore = reference.add(1), message);
  EXPECT_DEATH(std::ignore = space.transact([&](Transaction&) { return reference.add(1); }),
               message);

  MapView root;
  agent::SessionView session(root);
  space.read([&](const Snapshot& snapshot) {
    root = snapshot.root();
    session = agent::SessionView(snapshot, "s1");
  });
  EXPECT_DEATH(root.children(), message);
  EXPECT_DEATH(session.turns(), message);
  EXPECT_DEATH(std::thread([&] { root.exists(); }).join(), message);
}

TEST_F(MisuseAborts, but_not_for_views_that_are_valid) {
  must(space.transact(add_one));
  Node second = open_in_memory("b");
  Document own(ReplicaId::from_words(1, 2));
  MapView of_own;
  space.read([&](const Snapshot& snapshot) {
    const CounterView view = snapshot.root().counter("n");
    std::thread([&] { EXPECT_EQ(view.value(), 1); }).join();
    must(second.space("main")->transact(
        [&](Transaction& t) { return t.root().counter("n").add(view.value()); }));
    EXPECT_EQ(view.value(), 1);
    of_own = own.root();
  });
  EXPECT_TRUE(of_own.children().empty());
}

// NOLINTBEGIN(bugprone-use-after-move)
TEST_F(MisuseAborts, for_a_handle_that_was_moved_from) {
  Receipt receipt = space.transact(add_one).value();
  const auto owners = std::make_tuple(std::move(node), std::move(space), std::move(receipt));
  const char* const message = "^rejoin: .* used after it was moved from";
  EXPECT_DEATH(std::ignore = node.space("main"), message);
  EXPECT_DEATH(node.stop(), message);
  EXPECT_DEATH(node.drain(), message);
  EXPECT_DEATH(node.http_url(), message);
  EXPECT_DEATH(std::ignore = space.transact(add_one), message);
  EXPECT_DEATH(std::ignore = receipt.wait_durable(patience), message);
  node = open_in_memory("b");
  EXPECT_EQ(node.name(), "b");
}
// NOLINTEND(bugprone-use-after-move)

TEST_F(MisuseAborts, with_the_name_of_the_mistake) {
  EXPECT_DEATH(node.space("absent").value(), "^rejoin: .*not_found: no space \"absent\"");
  EXPECT_DEATH(Status(make_error(ErrorCode::io, "no disk")).value(), "^rejoin: .*io: no disk");
  EXPECT_DEATH(std::ignore = space.watch(Path(), nullptr), "^rejoin: watch.. requires a callback");
  EXPECT_DEATH(space.token().join(node.space("other")->token()), "^rejoin: .*of another space");
  const auto in_transaction = [&](void (*mistake)(Transaction&)) {
    std::ignore = space.transact(mistake);
  };
  EXPECT_DEATH(in_transaction([](Transaction& t) { const Transaction taken(std::move(t)); }),
               "^rejoin: a callback moved the Transaction");
  EXPECT_DEATH(in_transaction([](Transaction& t) { t.rollback_to(7); }), "^rejoin: rollback_to");
  EXPECT_DEATH(in_transaction([](Transaction& t) { t.root().reg("r", Type::counter); }),
               "^rejoin: reg.. requires a register type");
}

TEST_F(MisuseAborts, for_a_call_back_through_another_node) {
  const Node second = open_in_memory("b");
  const Space there = second.space("main").value();
  const auto nested = [&](const Snapshot&) { there.read([&](const Snapshot&) { space.token(); }); };
  EXPECT_DEATH(space.read(nested), "^rejoin: the callback .* called the same node");
}

TEST_F(MisuseAborts, for_a_deadlock_between_two_nodes) {
  const auto deadlock = [&] {
    const Node second = open_in_memory("b");
    Space there = second.space("main").value();
    std::barrier both_locked(2);
    const auto copy = [&](Space& to, const Space& from) {
      std::ignore = to.transact([&](Transaction&) {
        both_locked.arrive_and_wait();
        count_of(from);
      });
    };
    const std::jthread other([&] { copy(there, space); });
    copy(space, there);
  };
  EXPECT_DEATH(deadlock(), "^rejoin: callbacks of two nodes wait for each other");
}

}  // namespace
}  // namespace rejoin::node
