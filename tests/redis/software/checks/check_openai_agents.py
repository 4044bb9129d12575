import asyncio

from agents.extensions.memory import RedisSession
from cluster import LOCAL_URLS, URLS, partition, synchronize


def turn(text):
    return [{"role": "user", "content": text}, {"role": "assistant", "content": f"{text} booked"}]


async def test_every_node_appends_to_a_history_and_pops_from_it():
    a, b = (RedisSession.from_url("trip", url=url, ttl=1000) for url in URLS)
    await asyncio.gather(a.add_items(turn("hotel")), b.add_items(turn("car")))
    synchronize()
    history = await a.get_items()
    assert await b.get_items() == history
    assert history in (turn("hotel") + turn("car"), turn("car") + turn("hotel"))
    assert [await each.pop_item() for each in (a, b, a, b)] == history[::-1]
    await a.close()
    await b.close()


async def test_local_rules_keep_the_turns_of_both_sides_of_a_partition():
    a, b = (RedisSession.from_url("trip", url=url, ttl=1000) for url in LOCAL_URLS)
    await a.add_items(turn("flight"))
    with partition():
        await a.add_items(turn("hotel"))
        await b.add_items(turn("car"))
    history = await a.get_items()
    assert await b.get_items() == history
    assert history[:2] == turn("flight")
    assert history[2:] in (turn("hotel") + turn("car"), turn("car") + turn("hotel"))

    assert await b.pop_item() == history[-1]
    synchronize()
    assert await a.get_items(limit=2) == history[-3:-1]
    await a.clear_session()
    synchronize()
    assert await b.get_items() == []
    await a.close()
    await b.close()
