// The XML documents with which S3 and STS respond.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "s3/client/http.h"

namespace rejoin::node::s3 {

struct ListedObject {
  std::uint64_t bytes = 0;
  std::optional<std::uint64_t> modified_millis = {};  // by the service's clock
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

struct AssumedRole {
  Credentials credentials;
  std::uint64_t expiry_millis = 0;  // by the service's clock
};
std::optional<AssumedRole> parse_assumed_role(const std::string& xml);

// Both are empty if the body is not an S3 or STS error. They are shortened, and safe to print.
struct ServiceError {
  std::string code;
  std::string message;

  // Whether the request should be repeated.
  bool is_transient(long status) const;
  std::string to_string(long status) const;  // such as "HTTP 403 AccessDenied: Access Denied"
};
// Removes the request's `token` from the message, in case the service quotes it.
ServiceError parse_service_error(const std::string& xml, const std::string& token = "");

}  // namespace rejoin::node::s3
