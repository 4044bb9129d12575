// Base64 (RFC 4648). The decoders return nothing for any text but the one encoding of some bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rejoin {

// With padding (section 4), as bytes appear in JSON.
std::string base64_encode(std::string_view bytes);
std::optional<std::string> base64_decode(std::string_view text);

// With the URL-safe alphabet and without padding (section 5), as in tokens.
std::string base64url_encode(std::string_view bytes);
std::optional<std::string> base64url_decode(std::string_view text);

}  // namespace rejoin
