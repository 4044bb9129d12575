#include "server/http/console_files.h"

#include <algorithm>

#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/chain.h"
#include "server/http/exchange.h"

namespace rejoin::node {
namespace {

// What lets a browser take the page's own element of this name, and no other.
std::string source_of(const std::string& element) {
  const std::size_t begin = console_page.find('>', console_page.find("<" + element)) + 1;
  const std::size_t end = console_page.find("</" + element, begin);
  const Digest hash = sha256(console_page.substr(begin, end - begin));
  return element + "-src 'sha256-" + base64_encode(hash.view()) + "'; ";
}

}  // namespace

void send_console_page(HttpExchange& exchange) {
  static const std::string policy = source_of("script") + source_of("style") +
                                    "default-src 'self'; img-src 'self' blob:; base-uri 'none'; "
                                    "form-action 'none'; frame-ancestors 'none'";
  static const std::string etag = '"' + sha256(console_page).to_string() + '"';
  exchange.add_header("Content-Security-Policy", policy);
  exchange.add_header("Cache-Control", "no-cache");
  exchange.add_header("ETag", etag);
  if (const std::string required = exchange.header("If-Match");
      !required.empty() && !matches_etag(required, etag, Comparison::strong)) {
    return exchange.refuse(412, "conflict", "the page does not match If-Match");
  }
  const bool is_cached = matches_etag(exchange.header("If-None-Match"), etag, Comparison::weak);
  exchange.answer(is_cached ? 304 : 200, "text/html; charset=utf-8", console_page);
}

void send_console_logo(HttpExchange& exchange) {
  exchange.add_header("Cache-Control", "max-age=86400");
  exchange.answer(200, "image/svg+xml", console_logo);
}

}  // namespace rejoin::node
