"""A hub with held writes, for the tests of the commands that handle them."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hubs import SHOPS, Chain, Host
from real_nodes import put, wait_until

SHOP = "shop-1"


@contextmanager
def held_writes(folder: Path, notes: dict[str, str], tables: str) -> Iterator[tuple[Host, Host]]:
    """Yields a hub, and the device SHOP, which wrote each note offline in an entry that expired."""

    def expire_entries(millis: int) -> list[dict[str, object]]:
        return [{"op": "expire", "path": path, "in_ms": millis} for path in notes]

    def last_author() -> str:
        return hub.ask("history", space=SHOP, limit=1)["events"][0]["author"]

    space = f'[[spaces]]\nname = "{SHOP}"\nhistory = "full"\n'
    with Chain(folder) as chain:
        chain.timers += "member_away_after_ms = 1000\n"
        hub = chain.hub(SHOPS + space + tables)
        device = chain.enrol(hub, SHOP)
        device.edit_config(tables=tables)
        device.start()
        entries = [put(path, {"item": 1}) for path in notes]
        written = hub.ask("apply", space=SHOP, ops=entries + expire_entries(10**9))
        device.ask("wait_token", token=written["token"], timeout_ms=60_000)
        hub.wait_for_state(SHOP, "synced")
        wait_until(lambda: SHOP in str(device.answer("export", space="rejoin.local")), "the sync")

        device.ask("link", peer="hub", up=False)
        device.ask("apply", space=SHOP, ops=[put(f"{at}/note", note) for at, note in notes.items()])
        hub.ask("apply", space=SHOP, ops=expire_entries(1))
        wait_until(lambda: last_author() == "rejoin.expiry", "the expiry")
        device.ask("link", peer="hub", up=True)
        wait_until(lambda: hub.ask("held")["matching"] == len(notes), "the held writes")
        yield hub, device
