#include "doors/http/probes.h"

#include "doors/http/exchange.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds response_timeout{2};

// Local conditions only: a partitioned node serves reads and writes, and must keep its traffic.
bool is_ready(Runtime& runtime) {
  const StorageStatus storage = runtime.disk().status();
  if (!storage.error.empty() || storage.unwritten > runtime.options().acknowledge_within) {
    return false;
  }
  if (!runtime.network().responds(response_timeout)) return false;
  const auto core = runtime.core().read();
  return !core.is_closing() && !runtime.memory().is_full();
}

}  // namespace

bool answer_probe(Runtime& runtime, HttpExchange& exchange) {
  const bool asks_readiness = exchange.path() == "/readyz";
  if (!asks_readiness && exchange.path() != "/healthz") return false;
  constexpr std::string_view type = "text/plain; charset=utf-8";
  exchange.add_header("Cache-Control", "no-store");
  exchange.add_header("Allow", "GET, HEAD, OPTIONS");
  // HAProxy probes with OPTIONS unless it is configured otherwise.
  if (exchange.method() != "GET" && exchange.method() != "OPTIONS") {
    exchange.answer(405, type, "method not allowed\n");
  } else if (asks_readiness && !is_ready(runtime)) {
    exchange.answer(503, type, "not ready\n");
  } else {
    exchange.answer(200, type, "ok\n");
  }
  return true;
}

}  // namespace rejoin::node
