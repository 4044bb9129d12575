"""The client on simulated nodes."""

import asyncio

import pytest

import rejoin
from rejoin.errors import CausalTimeout, OutcomeUnknown, Timeout, Unavailable


async def space_at(address, **options):
    return await (await rejoin.aio.connect(address, **options)).space("s")


@pytest.mark.parametrize("address", ["url", "admin_socket"])
def test_receipts_tokens_and_watches_wait_for_the_end_of_a_partition(run, address):
    async def application(sim):
        a, b = [await space_at(getattr(sim, address)(node)) for node in "ab"]
        sim.partition("a", lasts=100)
        async with b["x"].watch() as changes:
            receipt = await a["x"].put(1)
            with pytest.raises(Timeout):
                await receipt.wait(peers=1, timeout=20)
            assert not await b["x"].exists()
            async for change in changes:
                if change.value == 1:
                    break
        assert 100 < sim.now < 130
        await b.wait_for(receipt.token)
        await receipt.wait(peers=2)

    run(application)


def test_a_value_expires_in_virtual_time(run):
    async def application(sim):
        space = await space_at(sim.urls)
        await space["x"].put(1)
        await space["x"].expire(3600)
        await asyncio.sleep(3590)
        assert await space["x"].exists()
        await asyncio.sleep(20)
        assert not await space["x"].exists()

    run(application, duration="2h")


def test_a_write_with_an_unknown_outcome_is_applied_once(run):
    async def application(sim):
        space = await space_at(sim.url("a"), retry_for=2)
        sim.lost_replies("a", lasts=30)
        with pytest.raises(OutcomeUnknown) as raised:
            await space.counter("n").add(1)
        await asyncio.sleep(30)
        await space.node.repeat(raised.value)
        assert await space.counter("n").value() == 1

    run(application)


def test_failover_does_not_read_from_a_node_that_lacks_a_write(run):
    async def application(sim):
        space = await space_at(None, retry_for=2)  # REJOIN_URL
        sim.partition("a")
        await space["x"].put(1)
        sim.crash("a")
        with pytest.raises(CausalTimeout):
            await space["x"].value()
        sim.end_faults()
        await sim.converge()
        sim.client_cut("a")
        assert await space["x"].value() == 1
        with pytest.raises(Unavailable):
            await space_at(sim.url("a"), retry_for=1)

    run(application)


def test_no_acknowledged_addition_is_lost_under_random_faults(simulate):
    async def application(sim):
        counts = {"acknowledged": 0, "unknown": 0}

        async def agent(node):
            space = await space_at(sim.urls_from(node), retry_for=3)
            async for _ in sim.steps(node, every=2):
                try:
                    await space.counter("n").add(1)
                    counts["acknowledged"] += 1
                except OutcomeUnknown:
                    counts["unknown"] += 1
                except (Unavailable, CausalTimeout):
                    pass

        await asyncio.gather(*map(agent, sim.nodes))
        await sim.heal()
        extra = await (await space_at(sim.urls)).counter("n").value() - counts["acknowledged"]
        sim.eventually("each counts once", 0 <= extra <= counts["unknown"], (extra, counts))
        sim.sometimes("an outcome is unknown", counts["unknown"])

    assert simulate(application, seeds=20).properties["each counts once"].held == 20
