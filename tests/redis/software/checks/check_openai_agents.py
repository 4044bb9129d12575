from agents.extensions.memory import RedisSession
from cluster import URLS, partition, synchronize


def turn(text):
    return [{"role": "user", "content": text}, {"role": "assistant", "content": f"{text} booked"}]


async def test_every_node_appends_to_a_history():
    a, b = (RedisSession.from_url("trip", url=url, ttl=1000) for url in URLS)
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
