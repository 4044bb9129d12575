#include "rejoin/node/attachments.h"

#include <gtest/gtest.h>

#include <chrono>
#include <random>
#include <string>

#include "rejoin/node/node.h"
#include "temp_directory.h"

namespace rejoin::node::attachments_test {

constexpr std::chrono::seconds patience{100};

Node open_node(const std::string& name, const std::string& directory) {
  NodeOptions options;
  options.name = name;
  options.directory = directory;
  options.log_level = "off";
  return Node::open(options).value();
}

TEST(Attachments, a_reference_has_one_spelling) {
  const std::string text = AttachmentReference{sha256("a"), 120, sha256("b")}.to_string();
  EXPECT_EQ(AttachmentReference::parse(text).value().size, 120U);
  std::mt19937 random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string changed = text;
    const std::size_t at = random() % changed.size();
    changed.replace(at, random() % 3, random() % 3, static_cast<char>(random()));
    const auto parsed = AttachmentReference::parse(changed);
    ASSERT_TRUE(!parsed || parsed->to_string() == changed) << changed;
  }
  const AttachmentReference huge{sha256("a"), attachment_bytes_max + 1, sha256("b")};
  EXPECT_FALSE(AttachmentReference::parse(huge.to_string()).ok());
}

TEST(Attachments, streamed_content_reaches_a_peer) {
  const TempDirectory first;
  const TempDirectory second;
  Node a = open_node("a", first.path());
  Node b = open_node("b", second.path());
  ASSERT_TRUE(b.connect("a", a.listen_endpoint()).ok());
  const Attachments here(a.open_space("s").value());
  const Attachments there(b.open_space("s").value());

  std::string content;
  AttachmentWriter writer = here.create().value();
  for (int i = 0; i < 100; ++i) {
    const std::string part(1000 + 100 * static_cast<std::size_t>(i), static_cast<char>(i));
    content += part;
    ASSERT_TRUE(writer.write(part).ok());
  }
  const AttachmentReference reference = writer.finish().value();
  EXPECT_FALSE(writer.finish().ok());
  EXPECT_EQ(reference.sha256, sha256(content));
  EXPECT_EQ(here.add(content).value(), reference);

  ASSERT_TRUE(here.wait_on_peers(reference, 1, patience).ok());
  a.stop();
  EXPECT_EQ(here.read(reference, 0, 1, patience).error().code, ErrorCode::closed);
  EXPECT_EQ(there.read(reference, 7, SIZE_MAX, {}).value(), content.substr(7));
  EXPECT_EQ(there.read(reference, content.size() + 1, 1, {}).error().code, ErrorCode::out_of_range);
  const Attachments ephemeral(b.open_space("e", {.durable = false}).value());
  EXPECT_EQ(ephemeral.add("x").error().code, ErrorCode::invalid_argument);
}

}  // namespace rejoin::node::attachments_test
