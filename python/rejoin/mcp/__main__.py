"""The command `rejoin-mcp`."""

import argparse
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache

import rejoin
from rejoin._adapters import needs
from rejoin.mcp import _machines
from rejoin.mcp._remote import remote_stores
from rejoin.mcp._store import DEFAULT_SPACE, Store


def _stdio(arguments: argparse.Namespace) -> None:
    with needs("mcp"):
        from rejoin.mcp._tools import create_server

    if arguments.url is not None:
        if not (token := os.environ.get("REJOIN_TOKEN")):
            raise rejoin.InvalidArgument("--url needs an access token in REJOIN_TOKEN")
        store_of = cache(remote_stores(arguments.url, arguments.space))
        create_server(lambda _: store_of(token)).run()
        return
    with rejoin.open(arguments.directory) as node:
        store = Store(node, arguments.space or DEFAULT_SPACE)
        create_server(lambda _: store).run()


def _http(arguments: argparse.Namespace) -> None:
    with needs("mcp"):
        import uvicorn

        from rejoin.mcp._http import create_app

    is_local = arguments.host in ("127.0.0.1", "localhost", "::1")
    if not (is_local or arguments.certificate or arguments.plaintext):
        raise rejoin.InvalidArgument(
            "tokens would cross the network unencrypted; pass --certificate and --key, or "
            "--plaintext behind a proxy that terminates TLS",
            arguments.host,
        )
    for file in filter(None, (arguments.certificate, arguments.key)):
        os.stat(file)  # the error of the TLS library omits the name
    uvicorn.run(
        create_app(remote_stores(arguments.url, arguments.space)),
        host=arguments.host,
        port=arguments.port,
        ssl_certfile=arguments.certificate,
        ssl_keyfile=arguments.key,
        access_log=False,
    )


def _invite(arguments: argparse.Namespace) -> None:
    with rejoin.open(arguments.directory) as node:
        code = _machines.invite(node, arguments.address, new_key=arguments.new_key)
        _tell("Run `rejoin-mcp join` on the other machine, and paste this secret code:")
        print(code, flush=True)
        _tell("Press Ctrl-C when it has joined.")
        _keep_running(node)


def _join(arguments: argparse.Namespace) -> None:
    _tell("Paste the code from `rejoin-mcp invite`:")  # an argument would show in the process list
    code = sys.stdin.readline()
    with rejoin.open(arguments.directory) as node:
        _tell(f"Joined {_machines.join(node, code)}. Both machines now have the same data.")


def _sync(arguments: argparse.Namespace) -> None:
    with rejoin.open(arguments.directory) as node:
        _tell("Syncing with the other machines. Press Ctrl-C to stop.")
        _keep_running(node)


def _keep_running(node: rejoin.Node) -> None:
    with suppress(KeyboardInterrupt):
        while True:
            node.call("hello")  # starts the node again if it has stopped
            time.sleep(1)


def _tell(text: str) -> None:
    print(text, file=sys.stderr)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="rejoin-mcp",
        description="Serve memories and notes to MCP clients. Without a command, serve over stdio.",
    )
    commands = parser.add_subparsers(title="commands", metavar="[COMMAND]")

    def command(
        name: str, run: Callable[[argparse.Namespace], None], does: str
    ) -> argparse.ArgumentParser:
        # Without defaults, so that an option before the command's name also counts.
        added = commands.add_parser(
            name, help=does, description=does, argument_default=argparse.SUPPRESS
        )
        added.set_defaults(run=run)
        return added

    invite = command("invite", _invite, "Print a code with which other machines join this one")
    invite.add_argument(
        "address",
        metavar="HOST[:PORT]",
        help=f"Where the others reach this machine (default port: {_machines.DEFAULT_PORT})",
    )
    invite.add_argument(
        "--new-key", action="store_true", default=False, help="Refuse all earlier codes"
    )
    join = command("join", _join, "Join another machine, with a code from standard input")
    sync = command("sync", _sync, "Keep syncing while no client is open")

    http = command("http", _http, "Serve over streamable HTTP at /mcp, with each caller's token")
    http.add_argument("--host", default="127.0.0.1", help="Listen here (default: %(default)s)")
    http.add_argument("--port", type=int, default=8000, help="Listen here (default: %(default)s)")
    http.add_argument("--certificate", default=None, metavar="FILE", help="Serve TLS with this PEM")
    http.add_argument("--key", default=None, metavar="FILE", help="The certificate's private key")
    http.add_argument(
        "--plaintext", action="store_true", default=False, help="Allow any host without TLS"
    )

    for each in parser, invite, join, sync:
        each.add_argument("--directory", help="Keep data here (default: ~/.local/share/rejoin-mcp)")
    for each in parser, http:
        each.add_argument(
            "--url", required=each is http, help="Use these nodes; separate URLs with commas"
        )
        each.add_argument(
            "--space", help=f"Use this space (default: the token's only space, or {DEFAULT_SPACE})"
        )
    # Not XDG_DATA_HOME: clients start their servers with few variables, unlike a terminal.
    parser.set_defaults(run=_stdio, directory="~/.local/share/rejoin-mcp")
    return parser


def main() -> None:
    arguments = _parser().parse_args()
    try:
        arguments.run(arguments)
    except (rejoin.Error, ImportError, OSError) as error:
        sys.exit(f"rejoin-mcp: {error}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
