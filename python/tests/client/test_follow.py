"""Watches that report only what is appended to a log or text."""

import random

import pytest

import rejoin

TIMEOUT = 120


def test_only_new_content_arrives(space):
    text, log = space["answers"].text("a"), space["answers"].log("b")
    text.append("Hello")
    with text.follow(timeout=TIMEOUT) as words, log.follow(timeout=TIMEOUT) as entries:
        assert next(words).value == "Hello"
        text.mark(0, 2, "bold")
        space["answers"]["other"] = 1
        text.append(", 🌍")
        log.extend([b"\xff", None, 2**62])
        word, entry = next(words), next(entries)
    assert (word.value, word.keep) == (", 🌍", None)
    assert (entry.value, entry.keep) == ([b"\xff", None, 2**62], None)
    assert text.value() == "Hello, 🌍"  # a position is not taken for a causal token


async def test_async_code_continues_from_a_position(space):
    log = space.aio.log("tokens")
    await log.append("one")
    async with log.follow() as stream:
        first = await anext(stream)
    await log.append("two")
    async for appended in log.follow(first.position):
        assert appended.apply_to(first.value) == ["one", "two"]
        break


def test_an_edit_resends_from_the_last_unchanged_position(space):
    text = space.text("t")
    with text.follow(timeout=TIMEOUT) as stream:
        for word in "🌍🌍 ", "two ", "three":
            text.append(word)
            position = next(stream).position
        text.splice(3, 3, "TWO")
        edit = next(stream)
        assert (edit.keep, edit.value) == (3, "TWO three")
        text.expire(0.001)
        assert next(stream) == rejoin.Appended("", 0, "0")
    text.append("a different text of some length")
    with text.follow(position, timeout=TIMEOUT) as stream:
        restart = next(stream)
    assert (restart.keep, restart.value) == (0, text.value())


@pytest.mark.socket_only
def test_a_node_that_lacks_the_clients_content_rewinds_it_and_then_catches_up(regions):
    a, b = (space.log("l") for space in regions.spaces("s"))
    a.append("shared")
    regions.settle()
    regions.cut()
    a.append("stranded")
    with a.follow(timeout=TIMEOUT) as stream:
        position = next(stream).position
    with b.follow(position, timeout=TIMEOUT) as stream:
        assert next(stream).apply_to(a.value()) == ["shared"]
        regions.heal()
        assert next(stream) == rejoin.Appended(["stranded"], None, position)


@pytest.mark.parametrize("kind", ["log", "text"])
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.socket_only
def test_the_reader_always_ends_with_its_nodes_content(regions, kind, seed):
    draw = random.Random(seed)
    refs = [getattr(space["answers"], kind)("a") for space in regions.spaces("s")]
    read, position = refs[0], None
    content = read.value()
    stream = read.follow(timeout=TIMEOUT)
    for step in range(120):
        ref, action = draw.choice(refs), draw.randrange(20)
        if action == 0:
            ref.delete()
        elif action == 1:
            regions.cut()
        elif action == 2:
            regions.heal()
        elif action < 6 and len(ref) >= len(content):  # a shorter one makes the watch wait
            stream.close()
            read, stream = ref, ref.follow(position, timeout=TIMEOUT)
        elif action < 9 and kind == "text":
            ref.put("".join(c for c in ref.value() if draw.randrange(8)))
        else:
            ref.append(f"{step}é🌍")
        while content != read.value():
            appended = next(stream)
            content, position = appended.apply_to(content), appended.position
    stream.close()


def test_bad_requests_are_refused(space):
    for position in "later", "5", "5.", "-1.a", "0.a", "1." + "z" * 14:
        with pytest.raises(rejoin.InvalidArgument, match='"position" must be'):
            space.log("l").follow(position)
    with pytest.raises(rejoin.WrongType, match="only writes"), space.transaction() as t:
        t.log("l").follow()
