#include "attachments/reference.h"

#include <charconv>
#include <cstring>

namespace rejoin::node {
namespace {

constexpr std::size_t digest_digits = 64;

std::string joined_fields(const AttachmentReference& reference, char separator) {
  return reference.sha256.to_string() + separator + std::to_string(reference.size) + separator +
         reference.key.to_string();
}

// Parses the beginning of the text.
std::optional<AttachmentReference> leading_fields(std::string_view text, char separator) {
  if (text.size() <= digest_digits || text[digest_digits] != separator) return std::nullopt;
  const Result<Digest> sha256 = Digest::parse(text.substr(0, digest_digits));
  const std::string_view rest = text.substr(digest_digits + 1);
  std::uint64_t size = 0;
  const auto [end, failure] = std::from_chars(rest.data(), rest.data() + rest.size(), size);
  const auto digits = static_cast<std::size_t>(end - rest.data());
  if (!sha256 || failure != std::errc() || digits == rest.size()) return std::nullopt;
  const Result<Digest> key = Digest::parse(rest.substr(digits + 1, digest_digits));
  if (!key || size > attachment_bytes_max) return std::nullopt;
  const AttachmentReference reference{*sha256, size, *key};
  // There is only one spelling.
  if (!text.starts_with(joined_fields(reference, separator))) return std::nullopt;
  return reference;
}

}  // namespace

std::string AttachmentReference::to_string() const {
  return std::string(prefix) + joined_fields(*this, ':');
}

Result<AttachmentReference> AttachmentReference::parse(std::string_view text) {
  const auto reference =
      text.starts_with(prefix) ? leading_fields(text.substr(prefix.size()), ':') : std::nullopt;
  if (reference && reference->to_string() == text) return *reference;
  return make_error(ErrorCode::invalid_argument,
                    "not an attachment reference; expected rejoin-attachment:SHA256:SIZE:KEY, "
                    "exactly as the upload returned it");
}

namespace attachments {

void find_references(std::string_view bytes, const std::function<void(const Reference&)>& visit) {
  constexpr std::string_view prefix = Reference::prefix;
  while (bytes.size() > prefix.size() + 2 * digest_digits) {
    const void* found = ::memmem(bytes.data(), bytes.size(), prefix.data(), prefix.size());
    if (found == nullptr) return;
    const auto at = static_cast<std::size_t>(static_cast<const char*>(found) - bytes.data());
    bytes.remove_prefix(at + prefix.size());
    if (const auto reference = leading_fields(bytes, ':')) visit(*reference);
  }
}

std::string file_name(const Reference& reference) { return joined_fields(reference, '-'); }

std::optional<Reference> parse_file_name(std::string_view name) {
  const auto reference = leading_fields(name, '-');
  return reference && file_name(*reference) == name ? reference : std::nullopt;
}

std::string describe(const Reference& reference) {
  constexpr std::size_t shown_digits = 12;
  return "attachment " + reference.sha256.to_string().substr(0, shown_digits);
}

}  // namespace attachments
}  // namespace rejoin::node
