#include "doors/http/metrics_door.h"

#include <prometheus/counter.h>
#include <prometheus/registry.h>
#include <prometheus/summary.h>
#include <prometheus/text_serializer.h>

#include "doors/http/exchange.h"
#include "doors/http/probes.h"
#include "monitoring/metrics.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds scrape_patience{10};
constexpr std::size_t scrapers_max = 100;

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

void answer_scrape(Runtime& runtime, ScrapeCounts& counts, HttpExchange& exchange) {
  constexpr std::string_view type = "text/plain; charset=utf-8";
  exchange.close_afterwards();
  if (answer_probe(runtime, exchange)) return;
  exchange.add_header("Allow", "GET, HEAD");
  if (exchange.path() != "/metrics")
    return exchange.answer(404, type, "the metrics are at /metrics\n");
  if (exchange.method() != "GET")
    return exchange.answer(405, type, "use GET to read the metrics\n");
  const auto begun = std::chrono::steady_clock::now();
  const std::string text = counts.text() + metrics_text(runtime);
  counts.count(text.size(), std::chrono::steady_clock::now() - begun);
  exchange.answer(200, type, text);
}

}  // namespace

Listener::Door metrics_door(Runtime& runtime) {
  return {scrapers_max, HttpExchange::busy_answer(),
          [&runtime, counts = std::make_shared<ScrapeCounts>()](Visit& visit) {
            HttpExchange::serve(visit, nullptr, scrape_patience, [&](HttpExchange& exchange) {
              answer_scrape(runtime, *counts, exchange);
            });
          }};
}

}  // namespace rejoin::node
