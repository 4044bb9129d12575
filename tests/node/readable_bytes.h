// What a person with access to a file could read in it.
#pragma once

#include <zstd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

namespace rejoin::node {

// The file's bytes, followed by the contents of each Zstandard frame that lies in it in one piece.
inline std::string readable_bytes(const std::filesystem::path& file) {
  constexpr std::string_view magic = "\x28\xB5\x2F\xFD";
  constexpr unsigned long long frame_bytes_max = 1u << 24;
  std::ifstream in(file, std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(in), {});
  std::string readable = bytes;
  for (auto at = bytes.find(magic); at != std::string::npos; at = bytes.find(magic, at + 1)) {
    const std::size_t size = ZSTD_findFrameCompressedSize(&bytes[at], bytes.size() - at);
    const auto plain_size = ZSTD_getFrameContentSize(&bytes[at], bytes.size() - at);
    if (ZSTD_isError(size) != 0 || plain_size > frame_bytes_max) continue;
    std::string plain(plain_size, '\0');
    if (ZSTD_isError(ZSTD_decompress(plain.data(), plain.size(), &bytes[at], size)) == 0) {
      readable += plain;
    }
  }
  return readable;
}

}  // namespace rejoin::node
