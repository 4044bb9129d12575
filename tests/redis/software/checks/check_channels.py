import asyncio

import pytest
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from cluster import URLS, synchronize
from real_nodes import PATIENCE


@pytest.fixture
async def layers(request):
    kind = getattr(request, "param", RedisChannelLayer)
    a, b = (kind(hosts=[{"address": url, "socket_timeout": PATIENCE}]) for url in URLS)
    yield a, b
    await a.flush()
    await b.flush()
    synchronize()


async def receive(layer, channel, count=1):
    return [(await asyncio.wait_for(layer.receive(channel), PATIENCE))["n"] for _ in range(count)]


@pytest.mark.parametrize("layers", [RedisChannelLayer, RedisPubSubChannelLayer], indirect=True)
async def test_every_node_reaches_groups_and_consumers(layers):
    a, b = layers
    on_a, on_b = await a.new_channel(), await b.new_channel()
    await a.group_add("room", on_a)
    await b.group_add("room", on_b)
    synchronize()

    async def send(layer, numbers):
        for number in numbers:
            await layer.group_send("room", {"type": "chat", "n": number})

    *received, _, _ = await asyncio.gather(
        receive(a, on_a, 40), receive(b, on_b, 40), send(a, range(20)), send(b, range(20, 40))
    )
    for numbers in received:
        assert [n for n in numbers if n < 20] == list(range(20))
        assert [n for n in numbers if n >= 20] == list(range(20, 40))

    await b.group_discard("room", on_b)
    synchronize()
    await a.group_send("room", {"type": "chat", "n": "group"})
    await a.send(on_b, {"type": "chat", "n": "direct"})
    assert await receive(a, on_a) == ["group"]
    assert await receive(b, on_b) == ["direct"]


@pytest.mark.parametrize("layers", [RedisChannelLayer, RedisPubSubChannelLayer], indirect=True)
async def test_every_node_takes_a_large_message(layers):
    a, b = layers
    channel = await b.new_channel()
    synchronize()
    await a.send(channel, {"type": "chat", "n": "x" * 100_000})
    assert await receive(b, channel) == ["x" * 100_000]


async def test_every_node_shares_a_named_channel_among_workers(layers):
    for number in range(20):
        await layers[0].send("thumbnails", {"type": "resize", "n": number})
    synchronize()
    received = []
    for layer in layers * 10:
        received += await receive(layer, "thumbnails")
        # As on Redis, the next worker would restore a message whose backup still exists.
        await asyncio.gather(*layer.receive_cleaners)
    assert received == list(range(20))
