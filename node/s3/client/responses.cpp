#include "s3/client/responses.h"

#include <algorithm>
#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <sstream>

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
      page.listing.objects[element.get("Key", "")] = {element.get("Size", std::uint64_t{0}),
                                                      element.get("LastModified", "")};
    } else if (name == "CommonPrefixes") {
      page.listing.folders.push_back(element.get("Prefix", ""));
    }
  }
  if (result->get("IsTruncated", "") == "true")
    page.next = result->get("NextContinuationToken", "");
  return page;
}

ServiceError parse_service_error(const std::string& xml) {
  const Element document = parse_xml(xml);
  return {printable(document.get("Error.Code", "")), printable(document.get("Error.Message", ""))};
}

}  // namespace rejoin::node::s3
