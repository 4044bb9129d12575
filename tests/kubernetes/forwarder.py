"""Forwards TCP connections, for Services and for `kubectl port-forward`.

usage: forwarder.py LOCAL_PORT HOST PORT
"""

import contextlib
import socket
import sys
from threading import Thread


def copy(source, destination):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_WR)


def relay(client, target):
    with client, contextlib.suppress(OSError), socket.create_connection(target, 3) as server:
        server.settimeout(None)
        for end in client, server:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        back = Thread(target=copy, args=(server, client), daemon=True)
        back.start()
        copy(client, server)
        back.join()


def forward(address, choose_target):
    """Never returns. `choose_target` returns the address for each connection, or None."""
    with socket.create_server(address) as listener:
        while True:
            client, _ = listener.accept()
            if target := choose_target():
                Thread(target=relay, args=(client, target), daemon=True).start()
            else:
                client.close()


if __name__ == "__main__":
    forward(("127.0.0.1", int(sys.argv[1])), lambda: (sys.argv[2], int(sys.argv[3])))
