import asyncio

import pytest
import redis
from cluster import LOCAL_URLS, URLS, partition, synchronize
from litellm.caching.redis_cache import RedisCache
from litellm.redis.stores.connection import connect
from litellm.redis.stores.spend_counters import SpendCounterStore, key_counter

local_rules = pytest.mark.parametrize("caches", [LOCAL_URLS], ids=["local"], indirect=True)


@pytest.fixture
async def caches(request):
    return [RedisCache(url=url) for url in getattr(request, "param", URLS)]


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


async def test_every_node_seeds_the_counter_once_and_returns_the_total(stores):
    counter = key_counter("shared")
    totals = []
    for store, seed in zip(stores, (10.5, 99), strict=True):
        await store.seed(counter, seed, increment_if_lost=False)
        totals.append(await store.increment(counter, 0.25))
    assert totals == [10.75, 11]


@local_rules
async def test_local_rules_add_costs_to_a_seeded_counter(stores):
    counter = key_counter("seeded")
    await stores[0].seed(counter, 10.5, increment_if_lost=False)
    with partition():
        for store in stores * 3:
            await store.increment(counter, 0.25)
    assert [await store.read(counter) for store in stores] == [(12, True)] * 2


@local_rules
async def test_local_rules_let_both_sides_of_a_partition_seed_the_counter(stores):
    counter = key_counter("cold")
    with partition():
        for store in stores:
            await store.seed(counter, 10.5, increment_if_lost=False)
            await store.increment(counter, 0.25)
    assert [await store.read(counter) for store in stores] == [(11, True)] * 2
