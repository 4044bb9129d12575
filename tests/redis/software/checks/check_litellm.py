import asyncio

import pytest
import redis
from cluster import URLS, partition, synchronize
from litellm.caching.redis_cache import RedisCache
from litellm.redis.stores.connection import connect
from litellm.redis.stores.spend_counters import SpendCounterStore, key_counter


@pytest.fixture
async def caches():
    return [RedisCache(url=url) for url in URLS]


@pytest.fixture
def stores(caches):
    """The stores in which LiteLLM's proxy counts spend."""
    return [SpendCounterStore(connect(cache).spend_counters()) for cache in caches]


async def test_every_node_adds_costs_through_the_cache(caches):
    async def spend(cache):
        for _ in range(200):
            await cache.async_increment("spend", 0.25, ttl=1000)

    await asyncio.gather(*map(spend, caches))
    synchronize()
    assert [await cache.async_get_cache("spend") for cache in caches] == [100, 100]
    assert all(0 < redis.from_url(url).ttl("spend") <= 1000 for url in URLS)


async def test_every_node_adds_costs_to_a_seeded_counter(stores):
    counter = key_counter("seeded")
    await stores[0].seed(counter, 10.5, increment_if_lost=False)
    with partition():
        for store in stores * 3:
            await store.increment(counter, 0.25)
    assert [await store.read(counter) for store in stores] == [(12, True)] * 2


async def test_every_node_may_seed_the_counter(stores):
    counter = key_counter("cold")
    with partition():
        for store in stores:
            await store.seed(counter, 10.5, increment_if_lost=False)
            await store.increment(counter, 0.25)
    assert [await store.read(counter) for store in stores] == [(11, True)] * 2
