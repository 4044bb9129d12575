#include "server/http/metrics_routes.h"

#include <prometheus/counter.h>
#include <prometheus/registry.h>
#include <prometheus/summary.h>
#include <prometheus/text_serializer.h>

#include "server/http/routes.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds scrape_patience{10};

// What the server tells of itself.
class ScrapeCounts {
 public:
  void count(std::size_t bytes, std::chrono::steady_clock::duration took) {
    scrapes_.Increment();
    bytes_.Increment(static_cast<double>(bytes));
    latencies_.Observe(std::chrono::duration<double, std::micro>(took).count());
  }
  std::string text() const {
    const prometheus::Serializer& serializer = prometheus::TextSerializer();
    return serializer.Serialize(registry_.Collect());
  }

 private:
  prometheus::Registry registry_;
  prometheus::Counter& bytes_ = prometheus::BuildCounter()
                                    .Name("exposer_transferred_bytes_total")
                                    .Help("Transferred bytes to metrics services")
                                    .Register(registry_)
                                    .Add({});
  prometheus::Counter& scrapes_ = prometheus::BuildCounter()
                                      .Name("exposer_scrapes_total")
                                      .Help("Number of times metrics were scraped")
                                      .Register(registry_)
                                      .Add({});
  prometheus::Summary& latencies_ =
      prometheus::BuildSummary()
          .Name("exposer_request_latencies")
          .Help("Latencies of serving scrape requests, in microseconds")
          .Register(registry_)
          .Add({}, prometheus::Summary::Quantiles{{0.5, 0.05}, {0.9, 0.01}, {0.99, 0.001}});
};

Task<> answer_scrape(ServerState& server, ScrapeCounts& counts, HttpExchange& exchange) {
  constexpr std::string_view type = "text/plain; charset=utf-8";
  exchange.close_afterwards();
  if (is_probe(exchange)) co_return co_await answer_probe(server, exchange);
  exchange.add_header("Allow", "GET, HEAD");
  if (exchange.path() != "/metrics") {
    exchange.answer(404, type, "the metrics are at /metrics\n");
  } else if (exchange.method() != "GET") {
    exchange.answer(405, type, "use GET to read the metrics\n");
  } else {
    const auto begun = steady_now();
    const std::string text =
        co_await exchange.connection().on_pool([&] { return counts.text() + server.metrics(); });
    counts.count(text.size(), steady_now() - begun);
    exchange.answer(200, type, text);
  }
  co_return {};
}

}  // namespace

std::function<Task<>(Connection&)> metrics_service(ServerState& server) {
  return [&server, counts = std::make_shared<ScrapeCounts>()](Connection& connection) {
    return HttpExchange::serve(connection, scrape_patience, scrape_patience,
                               std::bind_front(answer_scrape, std::ref(server), std::ref(*counts)));
  };
}

}  // namespace rejoin::node
