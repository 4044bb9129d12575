import asyncio

import pytest
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from cluster import URLS, partition, synchronize
from real_nodes import PATIENCE
from redis import ResponseError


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


async def test_no_node_takes_a_large_message_except_through_pubsub(layers):
    a, _ = layers
    with pytest.raises(ResponseError, match="4096"):
        await a.send(await a.new_channel(), {"type": "chat", "n": "x" * 4096})

    sender, receiver = (RedisPubSubChannelLayer(hosts=layer.hosts) for layer in layers)
    channel = await receiver.new_channel()
    synchronize()
    await sender.send(channel, {"type": "chat", "n": "x" * 100_000})
    assert await receive(receiver, channel) == ["x" * 100_000]
    await sender.flush()
    await receiver.flush()


async def test_one_node_shares_a_named_channel_among_workers(layers):
    a, _ = layers
    other = RedisChannelLayer(hosts=a.hosts)
    for number in range(20):
        await a.send("thumbnails", {"type": "resize", "n": number})
    first = await receive(a, "thumbnails", 10)
    second = await receive(other, "thumbnails", 10)
    assert first + second == list(range(20))
    await other.close_pools()


async def test_two_nodes_both_deliver_a_message_of_a_named_channel(layers):
    await layers[0].send("twice", {"type": "resize", "n": 1})
    with partition():
        assert [await receive(layer, "twice") for layer in layers] == [[1], [1]]
