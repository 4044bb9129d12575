"""A TCP load balancer that accepts connections even while its backend is down."""

import asyncio
import socket
import struct
import threading
from contextlib import suppress

from real_nodes import wait_until


def host_and_port(endpoint):
    host, port = endpoint.removeprefix("tcp://").split(":")
    return host, int(port)


class Balancer:
    """Forwards to `backend`. Without one, it closes or resets each connection after `delay`."""

    def __init__(self, endpoint, resets=False, delay=0.0):
        self.endpoint, self.resets, self.delay = endpoint, resets, delay
        self.backend = None
        self.dropped = 0
        self.listener = socket.create_server(host_and_port(endpoint))
        self.is_stopping = threading.Event()
        self.thread = threading.Thread(target=lambda: asyncio.run(self._run()), daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_stopping.set()
        self.thread.join()

    def wait_for_drops(self, count):
        goal = self.dropped + count
        wait_until(lambda: self.dropped >= goal, f"{count} dropped connections")

    async def _run(self):
        server = await asyncio.start_server(self._serve, sock=self.listener)
        await asyncio.to_thread(self.is_stopping.wait)
        server.close()

    async def _serve(self, reader, writer):
        with suppress(OSError, asyncio.CancelledError):
            # Like a proxy that inspects the protocol, it waits for the client's first bytes.
            first = await reader.read(4096)
            await (self._forward(first, reader, writer) if self.backend else self._drop(writer))
        writer.close()

    async def _drop(self, writer):
        await asyncio.sleep(self.delay)
        self.dropped += 1
        if self.resets:
            linger = struct.pack("ii", 1, 0)
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)

    async def _forward(self, first, reader, writer):
        async def copy(source, sink):
            with suppress(OSError):
                while data := await source.read(65536):
                    sink.write(data)
            sink.close()

        back_reader, back_writer = await asyncio.open_connection(*host_and_port(self.backend))
        back_writer.write(first)
        await asyncio.gather(copy(reader, back_writer), copy(back_reader, writer))
