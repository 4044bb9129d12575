"""Copy, export and upgrade LangGraph threads."""

from __future__ import annotations

import argparse
import logging
import sys
from collections.abc import Sequence
from contextlib import ExitStack

from langgraph.store.base import BaseStore

import rejoin
from rejoin.langgraph import RejoinSaver, RejoinStore, copy_store, export_threads
from rejoin.langgraph._copy import opening
from rejoin.langgraph._copy.store import has_embeddings, has_items
from rejoin.langgraph._copy.threads import ThreadCopy, all_threads

_NODE = "a node's directory, where it is started if necessary, or its URL"
_TYPESCRIPT_ROOT = "/langgraph.js"


def _copy(given: argparse.Namespace, stack: ExitStack) -> None:
    serde, is_export = opening.opaque_serializer(), opening.is_node(given.source)
    database = given.target if is_export else given.source
    if opening.is_node(database):
        sys.exit("the target of a copy from a node must be a SQLite file or postgresql://...")

    def open_database(place: str) -> opening.Opened:
        return stack.enter_context(opening.open_database(place, serde, read_only=not is_export))

    if is_export:
        node = stack.enter_context(opening.open_node(given.source, must_exist=True))
        own = RejoinSaver(_python_threads(node, given.space), serde=serde)
        threads = _selected(own.threads(), given.thread)
        other, other_store = open_database(database)
    else:
        other, other_store = open_database(database)
        threads = _selected(all_threads(other), given.thread)
        node = stack.enter_context(opening.open_node(given.target, must_exist=False))
        own = RejoinSaver(node.space(given.space), serde=serde)
    source, target = (own, other) if is_export else (other, own)
    copy = ThreadCopy(source, target, given.restore_deleted)
    for thread in threads:
        copy.add(thread)
    print(f"threads: {len(threads)}, new checkpoints: {copy.checkpoints}")
    if copy.deleted:
        print(f"threads that stay deleted in the target: {copy.deleted} (see --restore-deleted)")
    if not given.thread:
        other_store = open_database(given.store)[1] if given.store else other_store
        _copy_items(given, node, other_store, is_export=is_export)
    copy.finish()


def _copy_items(
    given: argparse.Namespace, node: rejoin.Node[rejoin.Sync], other: BaseStore, *, is_export: bool
) -> None:
    if not (_has_space(node, given.store_space) if is_export else has_items(other)):
        where = f"the space {given.store_space!r}" if is_export else "the database"
        print(f"no items in {where} (see {'--store-space' if is_export else '--store'})")
        return
    own = RejoinStore(node.space(given.store_space))
    source, target = (own, other) if is_export else (other, own)
    count = copy_store(source, target, restore_deleted=given.restore_deleted)
    print(f"new or changed items: {count}")
    if count and has_embeddings(source):
        print(
            "to search these items by meaning, call rejoin.langgraph.copy_store with a target"
            " that has your `index`: this command cannot compute embeddings"
        )


def _export(given: argparse.Namespace, stack: ExitStack) -> None:
    # It warns of each class of the application, which is exported as its fields.
    logging.getLogger("langgraph.checkpoint.serde.jsonplus").setLevel(logging.ERROR)
    node = stack.enter_context(opening.open_node(given.node, must_exist=True))
    saver = RejoinSaver(_python_threads(node, given.space), serde=opening.strict_serializer())
    sys.stdout.buffer.writelines(export_threads(saver, _selected(saver.threads(), given.thread)))


def _create_rights(given: argparse.Namespace, stack: ExitStack) -> None:
    node = stack.enter_context(opening.open_node(given.node, must_exist=True))
    saver = RejoinSaver(_python_threads(node, given.space), serde=opening.opaque_serializer())
    print(f"paused threads that got a right to resume: {len(saver.create_rights())}")


def _has_space(node: rejoin.Node[rejoin.Sync], name: str) -> bool:
    return any(each["name"] == name for each in node.call("spaces", prefix=name, limit=1)["spaces"])


def _python_threads(node: rejoin.Node[rejoin.Sync], name: str) -> rejoin.Space[rejoin.Sync]:
    if not _has_space(node, name):
        sys.exit(f"the node has no space {name!r}; name the space of the threads with --space")
    space = node.space(name)
    if space.call("read", paths=[{"path": _TYPESCRIPT_ROOT, "as": "type"}])["results"][0]:
        print("the threads that LangGraph.js has stored in this space are omitted", file=sys.stderr)
    return space


def _selected(threads: list[str], wanted: list[str] | None) -> list[str]:
    if unknown := set(wanted or ()) - set(threads):
        sys.exit(f"the source has no thread {min(unknown)!r}")
    return wanted or threads


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m rejoin.langgraph",
        description=__doc__,
        epilog="If LANGGRAPH_AES_KEY is set, threads are decrypted and encrypted with that key.",
    )
    commands = parser.add_subparsers(required=True, metavar="COMMAND")

    def command(name: str, summary: str, run: object) -> argparse.ArgumentParser:
        added = commands.add_parser(name, help=summary, description=summary, epilog=parser.epilog)
        added.add_argument("--space", default="threads", help="the space (default: threads)")
        added.set_defaults(run=run)
        return added

    summary = "Copy threads and the store between a database and a node (the default)"
    copy = command("copy", summary, _copy)
    copy.add_argument("source", help=f"a SQLite file, postgresql://..., or {_NODE}")
    copy.add_argument("target", help="a node if the source is a database, and otherwise a database")
    copy.add_argument("--store", help="the database of the store (default: that of the threads)")
    copy.add_argument(
        "--store-space", default="memory", help="the space of the store (default: memory)"
    )
    copy.add_argument(
        "--restore-deleted", action="store_true", help="copy again what the target has deleted"
    )
    export = command("export", "Print the state of each thread as a line of JSON", _export)
    summary = "Create the right to resume each paused thread that has none"
    for each in export, command("create-rights", summary, _create_rights):
        each.add_argument("node", help=_NODE)
    for each in copy, export:
        each.add_argument(
            "--thread", action="append", help="include only this thread; can be given several times"
        )
    is_named = not arguments or arguments[0] in (*commands.choices, "-h", "--help")
    return parser.parse_args(arguments if is_named else ["copy", *arguments])


def main(arguments: Sequence[str] | None = None) -> None:
    given = _parse(sys.argv[1:] if arguments is None else arguments)
    try:
        with ExitStack() as stack:
            given.run(given, stack)
    except rejoin.Error as error:
        sys.exit(str(error))
    except BrokenPipeError:  # as with `| head`
        sys.exit(1)
    except (NotImplementedError, ValueError) as error:
        sys.exit(
            f"cannot decode the checkpoints ({error}): check LANGGRAPH_AES_KEY, or call the"
            " functions of rejoin.langgraph with savers that use your serializer"
        )


if __name__ == "__main__":
    main()
