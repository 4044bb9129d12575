#include "server/threads/msgpack.h"

#include <bit>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "rejoin/crdt/json.h"
#include "server/threads/unreadable.h"

namespace rejoin::node::threads {

namespace {

using nlohmann::json;

// The format is specified in https://github.com/msgpack/msgpack/blob/master/spec.md.
class MsgpackDecoder {
 public:
  MsgpackDecoder(std::string_view bytes, const std::function<void()>& on_part)
      : rest_(bytes), on_part_(on_part) {}

  json whole(int depth) {
    json value = part(depth);
    if (!rest_.empty()) fail();
    return value;
  }

 private:
  static constexpr int depth_max = 100;
  // Extension types of langgraph.checkpoint.serde.jsonplus. The lower ones are objects.
  static constexpr std::uint64_t last_object_type = 5;
  static constexpr std::uint64_t delta_snapshot_type = 7;

  [[noreturn]] static void fail() { throw Unreadable("a value is not valid MessagePack"); }

  std::string_view take(std::uint64_t count) {
    if (count > rest_.size()) fail();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }

  std::uint64_t number(unsigned bytes) {
    std::uint64_t value = 0;
    for (const char byte : take(bytes)) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }

  std::int64_t signed_number(unsigned bytes) {
    const unsigned unused_bits = 64 - 8 * bytes;
    return static_cast<std::int64_t>(number(bytes) << unused_bits) >> unused_bits;
  }

  json array(std::uint64_t count, int depth) {
    json elements = json::array();
    while (count-- > 0) elements.push_back(part(depth));
    return elements;
  }

  json map(std::uint64_t count, int depth) {
    json members = json::object();
    while (count-- > 0) {
      const json key = part(depth);
      // Writing a nested key as text would double its escapes at every level.
      const std::string name = key.is_string() ? key.get<std::string>()
                               : key.is_primitive()
                                   ? json_text(key)
                                   : "[key " + std::to_string(members.size()) + ']';
      members[name] = part(depth);
    }
    return members;
  }

  json extension(std::uint64_t size, int depth) {
    const std::uint64_t type = number(1);
    const std::string_view payload = take(size);
    if (type > last_object_type && type != delta_snapshot_type)
      return "[object of " + std::to_string(size) + " bytes]";
    json value = MsgpackDecoder(payload, on_part_).whole(depth);
    if (type == delta_snapshot_type) return value;
    // The module, the class and the arguments.
    if (!value.is_array() || value.size() < 3 || !value[1].is_string()) fail();
    const auto& name = value[1].get_ref<const std::string&>();
    if (name == "SecretStr" || name == "SecretBytes") return "[secret]";
    return std::move(value[2]);
  }

  json part(int depth) {
    if (++depth > depth_max) throw Unreadable("a value is nested too deeply to decode");
    on_part_();
    const std::uint64_t tag = number(1);
    if (tag <= 0x7f) return tag;
    if (tag <= 0x8f) return map(tag - 0x80, depth);
    if (tag <= 0x9f) return array(tag - 0x90, depth);
    if (tag <= 0xbf) return take(tag - 0xa0);
    if (tag == 0xc0) return nullptr;
    if (tag == 0xc1) fail();
    if (tag <= 0xc3) return tag == 0xc3;
    if (tag <= 0xc6)
      return '[' + std::to_string(take(number(1U << (tag - 0xc4))).size()) + " bytes]";
    if (tag <= 0xc9) return extension(number(1U << (tag - 0xc7)), depth);
    if (tag == 0xca) return std::bit_cast<float>(static_cast<std::uint32_t>(number(4)));
    if (tag == 0xcb) return std::bit_cast<double>(number(8));
    if (tag <= 0xcf) return number(1U << (tag - 0xcc));
    if (tag <= 0xd3) return signed_number(1U << (tag - 0xd0));
    if (tag <= 0xd8) return extension(1U << (tag - 0xd4), depth);
    if (tag <= 0xdb) return take(number(1U << (tag - 0xd9)));
    if (tag <= 0xdd) return array(number(2U << (tag - 0xdc)), depth);
    if (tag <= 0xdf) return map(number(2U << (tag - 0xde)), depth);
    return static_cast<std::int64_t>(tag) - 0x100;
  }

  std::string_view rest_;
  const std::function<void()>& on_part_;
};

}  // namespace

json decode_msgpack(std::string_view bytes, const std::function<void()>& on_part) {
  return MsgpackDecoder(bytes, on_part).whole(0);
}

}  // namespace rejoin::node::threads
