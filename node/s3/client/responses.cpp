#include "s3/client/responses.h"

#include <algorithm>
#include <array>
#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <cstdlib>
#include <sstream>

#include "rejoin/node/utc_time.h"

namespace rejoin::node::s3 {
namespace {

using Element = boost::property_tree::ptree;

// The parser recurses once for each open element. This also refuses the constructs that could hide
// tags from the count, none of which S3 sends.
bool is_shallow(std::string_view xml) {
  constexpr int depth_max = 32;
  int depth = 0;
  for (std::size_t at = xml.find('<'); at != xml.npos; at = xml.find('<', at + 1)) {
    const std::string_view tag = xml.substr(at, xml.find('>', at) - at);
    if (tag.find_first_of("<!", 1) != tag.npos) return false;
    if (tag.starts_with("<?")) {
      if (!tag.ends_with('?')) return false;
    } else if (tag.starts_with("</")) {
      depth = std::max(depth - 1, 0);
    } else if (tag.find_first_of("\"'") != tag.npos || !tag.ends_with('/')) {
      if (++depth > depth_max) return false;
    }
  }
  return true;
}

// Returns an empty document if the text is not XML.
Element parse_xml(const std::string& xml) {
  Element document;
  if (!is_shallow(xml)) return document;
  std::istringstream in(xml);
  try {
    boost::property_tree::read_xml(in, document);
  } catch (const boost::property_tree::ptree_error&) {
    document.clear();
  }
  return document;
}

std::string printable(std::string text) {
  constexpr std::size_t bytes_max = 200;
  text.resize(std::min(text.size(), bytes_max));
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

}  // namespace

std::optional<ListingPage> parse_listing(const std::string& xml) {
  const Element document = parse_xml(xml);
  const auto result = document.get_child_optional("ListBucketResult");
  if (!result) return std::nullopt;
  ListingPage page;
  for (const auto& [name, element] : *result) {
    if (name == "Contents") {
      page.listing.objects[element.get("Key", "")] = {
          std::strtoull(element.get("Size", "").c_str(), nullptr, 10),
          parse_utc_time(element.get("LastModified", ""))};
    } else if (name == "CommonPrefixes") {
      page.listing.folders.push_back(element.get("Prefix", ""));
    }
  }
  if (result->get("IsTruncated", "") == "true")
    page.next = result->get("NextContinuationToken", "");
  return page;
}

std::optional<AssumedRole> parse_assumed_role(const std::string& xml) {
  const Element document = parse_xml(xml);
  const auto found = document.get_child_optional(
      "AssumeRoleWithWebIdentityResponse.AssumeRoleWithWebIdentityResult.Credentials");
  if (!found) return std::nullopt;
  const Credentials credentials{found->get("AccessKeyId", ""), found->get("SecretAccessKey", ""),
                                found->get("SessionToken", "")};
  for (const std::string* part :
       {&credentials.access_key_id, &credentials.secret_access_key, &credentials.session_token}) {
    if (part->empty() || !is_visible_ascii(*part)) return std::nullopt;
  }
  const auto expiry = parse_utc_time(found->get("Expiration", ""));
  if (!expiry) return std::nullopt;
  return AssumedRole{credentials, *expiry};
}

bool ServiceError::is_transient(long status) const {
  constexpr std::array codes{"SlowDown",
                             "RequestTimeout",
                             "InternalError",
                             "OperationAborted",
                             "IncompleteBody",
                             "BadDigest",
                             "XAmzContentSHA256Mismatch",
                             "Throttling",
                             "IDPCommunicationError"};
  return status == 408 || status == 429 || (status >= 500 && status != 501) ||
         std::ranges::any_of(codes, [&](const char* one) { return code == one; });
}

std::string ServiceError::to_string(long status) const {
  std::string text = "HTTP " + std::to_string(status);
  if (!code.empty()) text += ' ' + code;
  if (!message.empty()) text += ": " + message;
  return text;
}

ServiceError parse_service_error(const std::string& xml, const std::string& token) {
  const Element document = parse_xml(xml);
  const Element& root = document.get_child("ErrorResponse", document);  // only STS has this level
  std::string message = root.get("Error.Message", "");
  // The message ends where the token begins, so that a shortened token is removed as well.
  constexpr std::size_t token_start_bytes = 16;
  const std::size_t quoted =
      token.empty() ? message.npos : message.find(token.substr(0, token_start_bytes));
  if (quoted != message.npos) message.replace(quoted, message.npos, "(hidden)");
  return {printable(root.get("Error.Code", "")), printable(message)};
}

}  // namespace rejoin::node::s3
