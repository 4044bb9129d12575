// A window of a history: whatever a member has been through, versions within the window read as
// documents do that applied all of them, and whatever is older is said to be so.
#include <gmock/gmock.h>
#include <rapidcheck/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <random>

#include "../crdt/history.h"
#include "../crdt/origins.h"
#include "../crdt/property_runs.h"
#include "../node/history_writers.h"
#include "disks/sqlite_vfs.h"
#include "history/archive/archive.h"
#include "history/archive/file/archive_file.h"
#include "history/keep.h"
#include "history/queries.h"
#include "history/undoing.h"
#include "rejoin/crdt/json.h"

namespace rejoin {

namespace node::history {
namespace history_window_test {

[[maybe_unused]] const bool scaled = scale_property_runs(100);

using std::chrono::milliseconds;

// Keeps a window of what the first replica of a world goes through.
class Keeper {
 public:
  Keeper(World& world, HistoryPolicy policy) : world_(world), policy_(policy) {
    open();
    begin();
  }

  void follow(const Action& action) {
    const World::Peer& peer = world_.peer(0);
    const bool is_here = action.replica % world_.size() == 0;
    using Kind = Action::Kind;
    if (is_here && (action.kind == Kind::restart || action.kind == Kind::lose_disk)) {
      open();
      begin();
    }
    for (const std::size_t e : peer.model.known) {
      const bool came_as_event = peer.events.contains(e) && !known_.contains(e);
      if (came_as_event) archive_->add(space, world_.events()[e]);
    }
    known_ = peer.model.known;
    skip(peer.document.clock_with_retired());
    require(archive_->store().ok(), "the archive cannot be written");
    if (is_here && action.kind == Kind::checkpoint) checkpoint();
  }

  void checkpoint() {
    const World::Peer& peer = world_.peer(0);
    const auto wanted = archive_->wanted_checkpoint(space, now());
    CheckpointRecord record;
    record.space = space;
    record.header = peer.header;
    record.last_time = now();
    record.hash = peer.document.hash();
    record.whole = wanted == Archive::Checkpoint::whole;
    record.archived = true;
    for (const auto& [key, bytes] : peer.rows) {
      const auto before = rows_.find(key);
      const bool is_new = before == rows_.end() || before->second != bytes;
      if (record.whole || is_new) record.dirty_cells.push_back({key, bytes});
    }
    for (const auto& [key, bytes] : rows_) {
      if (!record.whole && !peer.rows.contains(key)) record.dirty_cells.push_back({key, {}});
    }
    rows_ = peer.rows;
    const Status stored = archive_->store_all(space, &record);
    require(stored.ok(), stored.ok() ? "" : stored.error().to_string());
    require(archive_->sync().ok(), "the archive cannot be synced");
    archive_->confirm();
  }

  void move(HybridTime now) {
    for (int turns = 0;; ++turns) {
      const Result<bool> more = archive_->move_window(space, now);
      require(more.ok(), more.ok() ? "" : more.error().to_string());
      if (!*more) return;
      require(turns < 10'000, "the window moves without end");
    }
  }

  HybridTime now() const {
    HybridTime last;
    for (const EventPtr& event : world_.events()) last = std::max(last, event->time());
    return last;
  }
  const Archive& archive() const { return *archive_; }
  bool has_skipped() const { return skipped_; }

 private:
  void open() {
    archive_.reset();
    auto opened = Archive::open({"/store", false, disk_.name()});
    require(opened.ok(), opened.ok() ? "" : opened.error().to_string());
    archive_ = *std::move(opened);
  }
  void begin() {
    const World::Peer& peer = world_.peer(0);
    const Clock clock = peer.document.clock_with_retired();
    const StateHash header = peer.header.empty() ? StateHash{} : hash_bytes(peer.header);
    const Status begun = archive_->begin(space, clock, header);
    require(begun.ok(), begun.ok() ? "" : begun.error().to_string());
    require(archive_->set_policy(space, policy_).ok(), "no policy can be set");
    require(archive_->sync().ok(), "the archive cannot be synced");
    skip(clock);
    rows_ = peer.rows;
    known_ = peer.model.known;
  }

  void skip(const Clock& clock) {
    skipped_ |= !archive_->clock(space).includes(clock);
    archive_->skip(space, clock);
  }

  World& world_;
  const HistoryPolicy policy_;
  simulation::SqliteVfs disk_;
  std::unique_ptr<Archive> archive_;
  std::set<std::size_t> known_;
  std::map<std::string, std::string> rows_;  // of the storage
  bool skipped_ = false;
};

// Some of all events, with all that they depend on.
Clock any_version(const World& world, const Clock& within, Clock version) {
  for (const EventPtr& event : world.events()) {
    if (version.includes(event->id()) || !within.includes(event->id())) continue;
    const bool ready = version.get(event->writer()) == event->first() - 1 &&
                       version.includes(event->dependencies());
    if (ready && *rc::gen::inRange(0, 6) > 0) version.advance(event->id());
  }
  return version;
}

void reads_as_it_was(World::Disks disks, const std::vector<Action>& actions) {
  World world(3, disks);
  const bool by_bytes = *rc::gen::arbitrary<bool>();
  Keeper keeper(world, by_bytes ? HistoryPolicy::window(milliseconds(0), 500)
                                : HistoryPolicy::window(milliseconds(1)));
  const auto perform = [&](const Action& action) {
    world.perform(action);
    keeper.follow(action);
  };
  for (const Action& action : actions) {
    perform(action);
    if (*rc::gen::inRange(0, 3) == 0) perform({Action::Kind::checkpoint, 0, 0, 0, {}});
    if (*rc::gen::inRange(0, 3) == 0) keeper.move(keeper.now());
  }
  const Archive& archive = keeper.archive();
  const auto start = archive.start(space);
  const auto verified = archive.verify(space);
  require(verified.ok(), verified.ok() ? "" : verified.error().to_string());
  RC_ASSERT(verified->broken == "");

  const Clock here = archive.clock(space);
  const bool from_start = start && *rc::gen::inRange(0, 8) > 0;
  const Clock version = any_version(world, here, from_start ? start->clock : Clock());
  Document whole(ReplicaId::from_words(9, 9));
  std::vector<Path> places = {Path()};
  for (const EventPtr& event : world.events()) {
    if (!version.includes(event->id())) continue;
    RC_ASSERT(whole.apply(*event).value() == Applied::applied);
    for (const Written& write : writes_of(*event)) {
      for (Path at = write.path; !at.is_root(); at = at.parent()) places.push_back(at);
    }
  }
  const Path place = *rc::gen::elementOf(places);
  const Result<Document> past = state_at(archive, space, place, version);
  if (!past.ok()) {
    const bool is_older = start && !version.includes(start->clock);
    RC_LOG() << past.error().to_string() << std::endl;
    RC_ASSERT(past.error().code == (is_older ? ErrorCode::expired : ErrorCode::not_found));
    RC_ASSERT(is_older || keeper.has_skipped());
    RC_TAG("refused");
    return;
  }
  RC_ASSERT(past->origins(place) == whole.origins(place));
  if (place.is_root()) RC_ASSERT(past->hash() == whole.hash());
  RC_TAG(!start ? "all is there" : "the window has moved");
}

RC_GTEST_PROP(history_window, reads_at_any_version_within_as_it_was, ()) {
  reads_as_it_was(World::Disks::safe, *any_actions());
}

RC_GTEST_PROP(history_window, reads_as_it_was_in_lists_whose_elements_are_forgotten, ()) {
  reads_as_it_was(World::Disks::lost_and_made_up_for, *any_actions_on_elements());
}

RC_GTEST_PROP(history_window, reads_as_it_was_where_ids_retire, ()) {
  reads_as_it_was(World::Disks::safe, *any_actions_that_retire());
}

RC_GTEST_PROP(history_window, reads_as_it_was_after_a_disk_fell_back, ()) {
  reads_as_it_was(World::Disks::fall_back, *any_actions());
}

// ---- What a window keeps, and what it says of the rest ----

// One that applies events, and whose storage has a checkpoint now and then.
class HistoryWindow : public testing::Test {
 protected:
  struct Member {
    explicit Member(const HistoryPolicy& policy) {
      archive = Archive::open({"/store", false, disk.name()}).value();
      EXPECT_TRUE(archive->begin(space, {}).ok());
      EXPECT_TRUE(archive->set_policy(space, policy).ok());
    }
    void add(const EventPtr& event) {
      EXPECT_EQ(document.apply(*event).value(), Applied::applied);
      archive->add(space, event);
      EXPECT_TRUE(archive->store().ok());
      last = event->time();
    }
    void move() {
      CheckpointRecord record{space, document.header(), {}, last, document.hash(), false, true};
      document.take_dirty([&](auto cell) { record.dirty_cells.push_back(std::move(cell)); });
      EXPECT_TRUE(archive->store_all(space, &record).ok());
      archive->confirm();
      while (archive->move_window(space, last).value()) {
      }
    }

    std::size_t kept_bytes() const {
      std::size_t kept = 0;
      for (const EventPtr& event : all_of(*archive, archive->beyond(space, {}).value())) {
        kept += event->encoded().size();
      }
      return kept;
    }

    simulation::SqliteVfs disk;
    std::unique_ptr<Archive> archive;
    Document document{ReplicaId::from_words(9, 9)};
    HybridTime last;
  };

  static EventPtr write_kilobyte(Document& writer) {
    Transaction transaction = writer.begin({HybridTime::from_millis(1), "ann", ""});
    EXPECT_TRUE(transaction.root().reg("r").set(Value(std::string(1000, 'x'))).ok());
    return transaction.commit();
  }

  static std::string json_at(const Archive& archive, const Clock& version) {
    const Result<Document> past = state_at(archive, space, {}, version);
    return past.ok() ? to_json(*past).value().dump() : past.error().to_string();
  }
};

TEST_F(HistoryWindow, uses_the_room_again_of_what_has_left) {
  Document writer(ReplicaId::from_words(1, 1));
  Member member(HistoryPolicy::window(milliseconds(0), 200'000));
  std::mt19937 random(1);
  std::size_t used = 0;
  for (int i = 0; i < 30'000; ++i) {
    Transaction transaction =
        writer.begin({HybridTime::from_millis(static_cast<std::uint64_t>(i)), "ann", ""});
    std::string value;
    while (value.size() < 60) value += std::to_string(random());
    (void)transaction.root().reg("r" + std::to_string(random() % 100)).set(Value(value));
    member.add(transaction.commit());
    if (i % 100 != 0) continue;
    member.move();
    if (i == 10'000) used = member.disk.used();
  }
  EXPECT_LT(member.disk.used(), used * 11 / 10);
  EXPECT_GT(member.kept_bytes(), 170'000u);
  EXPECT_LT(member.kept_bytes(), 215'000u);
  EXPECT_EQ(member.archive->verify(space).value().broken, "");
}

TEST_F(HistoryWindow, base_state_takes_at_most_twice_the_size_of_its_cells) {
  constexpr std::size_t state_bytes = 1'000'000;
  constexpr std::size_t empty_file_bytes_max = 100'000;
  for (const std::size_t cell_bytes : {200u, 900u, 1100u, 1500u, 2100u, 4200u, 5200u}) {
    Document writer(ReplicaId::from_words(1, 1));
    Transaction transaction = writer.begin({HybridTime::from_millis(1), "ann", ""});
    std::mt19937 random(1);
    for (std::size_t i = 0; i < state_bytes / cell_bytes; ++i) {
      std::string noise(cell_bytes, '\0');
      for (char& byte : noise) byte = static_cast<char>(random());
      ASSERT_TRUE(transaction.root().reg(std::to_string(i)).set(Value::bytes(noise)).ok());
    }
    ASSERT_TRUE(transaction.commit());

    Member member(HistoryPolicy::window(milliseconds(10)));
    ASSERT_TRUE(member.document.join(writer).ok());
    member.archive->skip(space, writer.clock());
    member.move();
    member.archive.reset();  // removes the write-ahead log
    EXPECT_GT(member.disk.used(), state_bytes) << cell_bytes;
    EXPECT_LT(member.disk.used(), 2 * state_bytes + empty_file_bytes_max) << cell_bytes;
  }
}

RC_GTEST_FIXTURE_PROP(HistoryWindow, keeps_seven_eighths_however_far_apart_checkpoints_are, ()) {
  Document writer(ReplicaId::from_words(1, 1));
  Member member(HistoryPolicy::window(milliseconds(0), 16'000));
  std::size_t written = 0;
  std::size_t largest_step = 2000;
  for (int checkpoint = 0; checkpoint < 20; ++checkpoint) {
    const std::size_t before = written;
    for (int events = *rc::gen::inRange(1, 40); events > 0; --events) {
      const EventPtr event = write_kilobyte(writer);
      written += event->encoded().size();
      member.add(event);
    }
    largest_step = std::max(largest_step, written - before);
    member.move();
    RC_ASSERT(member.kept_bytes() >= std::min<std::size_t>(written, 14'000));
    RC_ASSERT(member.kept_bytes() <= 14'000 + largest_step);
  }
}

RC_GTEST_FIXTURE_PROP(HistoryWindow, trims_backfilled_events_like_any_others, (bool restarts)) {
  const HistoryPolicy policy = HistoryPolicy::window(milliseconds(0), 8000);
  Document writer(ReplicaId::from_words(1, 1));
  Member present(policy);
  Member absent(policy);
  const auto write_to_both = [&] {
    const EventPtr event = write_kilobyte(writer);
    for (Member* member : {&present, &absent}) {
      member->add(event);
      member->move();
    }
  };
  for (int i = *rc::gen::inRange(1, 12); i > 0; --i) write_to_both();

  std::vector<EventPtr> missed;
  for (int i = *rc::gen::inRange(1, 12); i > 0; --i) {
    present.add(missed.emplace_back(write_kilobyte(writer)));
  }
  present.move();
  RC_ASSERT(absent.document.join(writer).ok());
  absent.archive->skip(space, writer.clock());
  absent.move();
  for (const EventPtr& event : missed) {
    const ChunkId hole = absent.archive->holes(space).value().at(0).chunk;
    RC_ASSERT(absent.archive->fill(space, hole, {event}).ok());
  }
  if (restarts) {
    absent.archive.reset();
    absent.archive = Archive::open({"/store", false, absent.disk.name()}).value();
    const StateHash header = hash_bytes(absent.document.header());
    RC_ASSERT(absent.archive->begin(space, writer.clock(), header).ok());
  }

  for (int i = 0; i < 10; ++i) {
    write_to_both();
    RC_ASSERT(absent.kept_bytes() == present.kept_bytes());
  }
}

TEST_F(HistoryWindow, asks_for_a_gap_after_a_long_pause_but_not_for_the_time_before_it_joined) {
  Document writer(ReplicaId::from_words(1, 1));
  const HistoryPolicy policy = HistoryPolicy::window(milliseconds(100));
  Member idle(policy);
  Member joined(policy);
  idle.add(write_kilobyte(writer));
  idle.move();
  while (idle.archive->move_window(space, HybridTime::from_millis(1'000'000'000)).value()) {
  }
  (void)write_kilobyte(writer);
  for (Member* member : {&idle, &joined}) {
    member->archive->skip(space, writer.clock());
    ASSERT_TRUE(member->archive->store().ok());
  }
  EXPECT_EQ(idle.archive->holes(space).value().size(), 1U);
  EXPECT_TRUE(joined.archive->holes(space).value().empty());
}

TEST_F(HistoryWindow, grows_linearly_with_replica_ids) {
  constexpr std::uint64_t writers = 400;
  Member member(HistoryPolicy::window(milliseconds(10)));
  for (std::uint64_t i = 1; i <= writers; ++i) {
    Document writer(ReplicaId::from_words(i, 1));
    Transaction transaction = writer.begin({HybridTime::from_millis(i), "ann", ""});
    ASSERT_TRUE(transaction.root().counter("starts").add(1).ok());
    member.add(transaction.commit());
    if (i % 20 == 0) member.move();
  }
  const Clock left = member.archive->start(space).value().clock;
  ASSERT_GT(left.size(), writers / 2);
  const auto bytes_of_clocks = [&] {
    member.archive.reset();
    const ArchiveOptions options{"/store", false, member.disk.name()};
    const auto bytes = ArchiveFile::open(options).value()->connection->query_integer(
        "SELECT total(length(unseen)) FROM cuts");
    member.archive = Archive::open(options).value();
    EXPECT_EQ(member.archive->seen(space, ReplicaId::from_words(1, 1), 1).value(), Clock());
    EXPECT_EQ(member.archive->verify(space).value().broken, "");
    return static_cast<std::size_t>(bytes.value());
  };
  EXPECT_LT(bytes_of_clocks(), 100 * writers);
}

// An event lists only the dependencies that have changed since its writer's previous event.
TEST_F(HistoryWindow, knows_the_causal_past_of_a_writer_that_was_idle_among_many) {
  Member member(HistoryPolicy::window(milliseconds(10)));
  Document hub(ReplicaId::from_words(1, 2));
  std::uint64_t millis = 0;
  const auto write = [&](Document& writer) {
    EXPECT_TRUE(writer.join(hub).ok());
    Transaction transaction = writer.begin({HybridTime::from_millis(++millis), "ann", ""});
    EXPECT_TRUE(transaction.root().counter("writes").add(1).ok());
    const EventPtr event = transaction.commit();
    EXPECT_TRUE(hub.apply(*event).ok());
    member.add(event);
    member.move();
    return event->id();
  };
  Document idle(ReplicaId::from_words(2, 2));
  for (std::uint64_t i = 1; i <= 100; ++i) {
    Document other(ReplicaId::from_words(i, 1));
    write(other);
    if (i == 5) write(idle);
  }

  for (int i = 0; i < 150; ++i) {  // enough for further cuts, and for spans with a stored clock
    const Clock seen = hub.clock();
    const Result<Clock> version = version_before(*member.archive, space, write(idle));
    ASSERT_TRUE(version.ok()) << i << ": " << version.error().to_string();
    ASSERT_EQ(*version, seen) << i;
  }
}

TEST_F(HistoryWindow, says_since_when_there_is_a_history) {
  Writers writers(4);
  writers.run(600);
  Member member(HistoryPolicy::window(milliseconds(100)));
  std::vector<Clock> versions;
  Clock clock;
  for (const EventPtr& event : writers.events) {
    member.add(event);
    clock.advance(event->id());
    versions.push_back(clock);
    if (versions.size() % 20 == 0) member.move();
  }
  const Archive& archive = *member.archive;
  const auto start = archive.start(space);
  ASSERT_TRUE(start);
  ASSERT_LT(start->time.millis() + 100, member.last.millis() + 1);
  EXPECT_GT(start->time.millis() + 100 + 30, member.last.millis());
  const auto is_refused = [&](const auto& result) {
    ASSERT_FALSE(result.ok());
    EXPECT_EQ(result.error().code, ErrorCode::expired);
    EXPECT_THAT(result.error().message, testing::HasSubstr("1970-01-01T00:00:01."));
  };
  const EventPtr& first = writers.events[3];
  is_refused(state_at(archive, space, {}, versions[3]));
  is_refused(version_until(archive, space, first->time()));
  is_refused(version_before(archive, space, first->id()));
  is_refused(past_of(archive, space, {}, {.until = versions[3]}));
  is_refused(undoable(archive, space, first));
  EXPECT_EQ(archive.event(space, first->id()).value(), nullptr);

  // Not of what is within, also where it was written before.
  Document whole(ReplicaId::from_words(9, 9));
  for (std::size_t i = 0; i < versions.size(); ++i) {
    ASSERT_TRUE(whole.apply(*writers.events[i]).ok());
    if (!versions[i].includes(start->clock) || i % 7 != 0) continue;
    EXPECT_EQ(json_at(archive, versions[i]), to_json(whole).value().dump());
  }
  EXPECT_EQ(version_until(archive, space, member.last).value(), clock);
  EXPECT_TRUE(archive.gaps(space).value().empty());
  // A feed that is behind hears which writes it has missed, then all others.
  const Feed all = feed(archive, space, versions[3], 10'000).value();
  Clock missed = versions[3];
  std::size_t told = 0;
  for (const Feed::Step& step : all.steps) {
    if (step.missing) missed.advance(step.missing->end());
    told += step.event != nullptr;
  }
  EXPECT_EQ(missed, start->clock);
  EXPECT_EQ(told, all_of(archive, archive.beyond(space, {}).value()).size());
  EXPECT_EQ(all.steps.back().cursor, clock);
}

TEST_F(HistoryWindow, has_chains_that_others_have_as_well) {
  Writers writers(5);
  writers.run(600);
  Member member(HistoryPolicy::window(milliseconds(100)));
  Member full(true);
  Heads early;
  Heads late;
  for (std::size_t i = 0; i < writers.events.size(); ++i) {
    member.add(writers.events[i]);
    full.add(writers.events[i]);
    if (i % 20 == 0) member.move();
    if (i == 50) early = full.archive->heads(space).value();
    if (i == 580) late = full.archive->heads(space).value();
  }
  ASSERT_TRUE(member.archive->start(space));
  EXPECT_EQ(member.archive->heads(space).value(), full.archive->heads(space).value());
  const auto verify = [&](const Heads& heads) {
    return member.archive->verify(space, heads).value();
  };
  EXPECT_EQ(verify(late).broken, "");
  EXPECT_THAT(verify(late).heads_left, testing::IsEmpty());
  EXPECT_EQ(verify(early).broken, "");
  EXPECT_THAT(verify(early).heads_left, testing::SizeIs(3));
  late.begin()->second.link.bytes[0] ^= 1;
  EXPECT_THAT(verify(late).broken, testing::HasSubstr(late.begin()->first.to_string()));
  // Others are not given what comes behind what has left.
  const ReplicaId writer = writers.events[0]->writer();
  const Sequence last = member.archive->clock(space).get(writer);
  EXPECT_THAT(member.archive->give(space, {{writer, 1, last}}, 1 << 20).value(),
              testing::IsEmpty());
  EXPECT_THAT(full.archive->give(space, {{writer, 1, last}}, 1 << 20).value(),
              testing::Not(testing::IsEmpty()));
}

}  // namespace history_window_test
}  // namespace node::history
}  // namespace rejoin
