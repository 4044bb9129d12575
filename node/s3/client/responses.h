// The XML documents with which S3 responds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rejoin::node::s3 {

struct ListedObject {
  std::uint64_t bytes = 0;
  std::string modified;  // by the service's clock, such as "2026-12-27T13:02:58.000Z"
};

struct Listing {
  std::map<std::string, ListedObject> objects;  // by key
  std::vector<std::string> folders;             // common prefixes, with their final slash
};

struct ListingPage {
  Listing listing;
  std::optional<std::string> next;  // the continuation token
};
std::optional<ListingPage> parse_listing(const std::string& xml);

// Both are empty if the body is not an S3 error. They are shortened, and safe to print.
struct ServiceError {
  std::string code;
  std::string message;
};
ServiceError parse_service_error(const std::string& xml);

}  // namespace rejoin::node::s3
