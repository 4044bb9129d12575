// Properties of the backup format in S3, and its parsers on damaged input.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "base/packing.h"
#include "rejoin/crdt/codec.h"
#include "s3/client/responses.h"
#include "s3/format/differ.h"
#include "s3/format/loaders.h"
#include "storage/backup_files.h"
#include "storage/snapshot/snapshot.h"

namespace rejoin::node::s3 {
namespace {

using Objects = std::vector<std::string>;
using Rows = std::map<std::string, std::string>;

class S3Format : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(folder.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder); }

  std::size_t below(std::size_t bound) { return random() % bound; }
  std::string random_text(std::size_t size) {
    std::string text(size, '\0');
    for (char& c : text) c = static_cast<char>(random());
    return text;
  }
  std::string mutated(std::string text) {
    for (std::size_t n = 1 + below(3); n > 0 && !text.empty(); --n) {
      const std::size_t at = below(text.size());
      text.replace(at, below(3),
                   below(2) == 0 ? random_text(below(3)) : text.substr(below(at + 1), 9));
    }
    return text;
  }

  // Compares the rows with those of the previous call.
  template <class Sequence>
  Objects patch_of(const Sequence& rows) {
    const IndexHead head{BackupId{1, "00000000", "00000000"}, "0123456789abcdef"};
    const auto previous = IndexReader::open(backup_index_path(folder));
    const auto next = IndexWriter::create(pending_backup_index_path(folder), head).value();
    Objects objects;
    PatchWriter patch(1, [&](std::string& contents) {
      objects.push_back(contents);
      return Status();
    });
    Differ differ(head.fingerprint_key, previous.get(), *next, patch);
    for (const auto& [key, row] : rows) EXPECT_TRUE(differ.add_row(key, row));
    EXPECT_TRUE(differ.finish());
    std::filesystem::rename(pending_backup_index_path(folder), backup_index_path(folder));
    return objects;
  }

  std::string folder = std::filesystem::temp_directory_path() / "rejoin-s3-XXXXXX";
  std::mt19937_64 random{1};
};

std::unique_ptr<PatchReader> reader_of(const std::vector<Objects>& chain) {
  std::unique_ptr<PatchReader> reader;
  for (const Objects& objects : chain) {
    reader = std::make_unique<PatchReader>(
        objects.size(), [&objects](std::uint64_t n) { return Result(objects.at(n)); },
        std::move(reader));
  }
  return reader;
}

std::string read_all(const std::vector<Objects>& chain, std::size_t step) {
  const auto reader = reader_of(chain);
  std::string all;
  for (auto piece = reader->read(step); piece; piece = reader->read(step)) all += *piece;
  return all;
}

Objects single_frame(std::string_view operations) {
  std::string object;
  Writer(object).bytes(packed(operations));
  return {object};
}

TEST_F(S3Format, a_chain_of_patches_gives_the_last_rows_even_if_they_were_not_sorted) {
  Rows rows;
  std::vector<Objects> chain;
  for (int round = 0; round < 40; ++round) {
    for (std::size_t changes = below(300); changes > 0; --changes) {
      const std::string key = std::string(below(2) * 1020, 'k') + std::to_string(below(1000));
      if (below(4) == 0) {
        rows.erase(key);
      } else {
        rows[key] += random_text(1 + below(below(100) == 0 ? 300'000 : 200));
      }
    }
    std::vector<std::pair<std::string, std::string>> ordered(rows.begin(), rows.end());
    if (round % 10 == 9) std::ranges::shuffle(ordered, random);
    chain.push_back(patch_of(ordered));
    std::string expected;
    for (const auto& [key, row] : ordered) expected += row;
    ASSERT_TRUE(read_all(chain, 1 + below(100'000)) == expected) << "round " << round;
  }
}

TEST_F(S3Format, appending_to_a_long_row_uploads_little_of_it) {
  Rows rows{{"a", "short"}, {"b", random_text(4'000'000)}, {"c", random_text(4'000'000)}};
  patch_of(rows);
  rows["b"] += "more";
  const Objects patch = patch_of(rows);
  ASSERT_EQ(patch.size(), 1);
  EXPECT_LT(patch[0].size(), 20'000);
}

TEST_F(S3Format, a_damaged_patch_yields_no_more_than_its_inputs) {
  const Objects base = single_frame(
      "\x28"
      "0123456789");
  const std::string operations = "\x0D\x08xy\x0A\x11";  // copy 3, insert 2, skip 2, copy 4
  ASSERT_EQ(read_all({base, single_frame(operations)}, 4), "012xy5678");
  for (int round = 0; round < 5000; ++round) {
    const std::string damaged = mutated(operations);
    ASSERT_LE(read_all({base, single_frame(damaged)}, 4).size(), 10 + damaged.size());
  }
}

TEST_F(S3Format, a_damaged_dump_is_refused) {
  std::string dump;
  const auto add = [&](RowKind kind, const std::string& fields) {
    dump += static_cast<char>(kind);
    Writer(dump).bytes(fields);
  };
  using std::string_literals::operator""s;
  add(RowKind::space, "\2\1s" + std::string(16, 'r') + "\0\0header"s);
  add(RowKind::cell, "\2\3keyvalue");
  add(RowKind::record, "\2\1event");
  add(RowKind::history, "\2\2");
  add(RowKind::table, "\1t\2CREATE TABLE t(a, b)");
  add(RowKind::table_row, "\1\2\3\1x");
  add(RowKind::end, "");
  DumpHash hash;
  hash.add(dump);
  const std::string expected = hash.finish();
  for (int round = 0; round < 500; ++round) {
    const std::string input = round == 0 ? dump : mutated(dump);
    std::string operations;
    Writer(operations).varint(input.size() << 2);
    const std::vector<Objects> chain{single_frame(operations + input)};
    std::filesystem::remove(folder + "/history");
    const auto store = sqlite::SnapshotWriter::open(sqlite3_vfs_find(nullptr), folder + "/store",
                                                    {}, {1000, 1000});
    const backup::Receiver no_files;
    DumpLoader loader(**store, folder + "/history", folder, no_files);
    const Status read = read_dump(*reader_of(chain), {input.size(), expected, {}}, loader, {});
    ASSERT_EQ(read.ok(), input == dump) << "round " << round;
  }
}

TEST_F(S3Format, ids_sort_by_time_and_have_one_spelling) {
  const BackupId id{1'798'376'578'123, "0123abcd", "89abcdef"};
  ASSERT_EQ(id.to_string(), "20261227T130258123Z-0123abcd-89abcdef");
  EXPECT_TRUE(BackupId::parse(id.to_string()) == id);
  const BackupId of_store{id.time_millis, id.chain, id.random, "76543210"};
  ASSERT_EQ(of_store.to_string(), id.to_string() + "-76543210");
  EXPECT_TRUE(BackupId::parse(of_store.to_string()) == of_store);
  for (int round = 0; round < 5000; ++round) {
    const std::string text = mutated((round % 2 == 0 ? id : of_store).to_string());
    const auto parsed = BackupId::parse(text);
    if (!parsed) continue;
    ASSERT_EQ(parsed->to_string(), text);
    ASSERT_EQ(*parsed < id, text < id.to_string());
  }
}

TEST_F(S3Format, a_manifest_is_valid_or_refused) {
  const Manifest manifest{
      {"a", "c", "1", 0, {"s"}}, {5, "hash", {1, 2}}, {{{7, "00000000", "00000000"}}}};
  const std::string text = manifest.encode();
  EXPECT_EQ(Manifest::decode(text)->encode(), text);
  std::string newer = text;
  newer.replace(newer.find("\"format\":2"), 10, "\"format\":3");
  EXPECT_EQ(Manifest::decode(newer).error().code, ErrorCode::unsupported_version);
  std::string older = text;
  older.replace(older.find("\"format\":2"), 10, "\"format\":1");
  EXPECT_EQ(Manifest::decode(older)->encode(), text);
  Manifest with_catalog = manifest;
  with_catalog.about.unlisted_spaces = 2;
  EXPECT_EQ(Manifest::decode(with_catalog.encode())->about.space_count(), 3u);
  for (int round = 0; round < 2000; ++round) {
    const auto decoded = Manifest::decode(mutated(text));
    ASSERT_TRUE(!decoded || !decoded->layers.empty());
  }
}

TEST_F(S3Format, deeply_nested_xml_is_refused) {
  for (const std::string tag : {"<a>", "<a b='/>'>", "<a><?x </a>?>", "<a><!--></a>-->"}) {
    std::string xml = "<ListBucketResult>";
    for (int i = 0; i < 500'000; ++i) xml += tag;
    EXPECT_FALSE(parse_listing(xml)) << tag;
  }
}

}  // namespace
}  // namespace rejoin::node::s3
