"""Three storage engines behind one ordered key-value interface, each with an 8 MB cache."""

import sqlite3
from pathlib import Path
from typing import Protocol

CACHE_BYTES = 8 << 20


class Engine(Protocol):
    def write(self, rows: dict[bytes, bytes]) -> None:
        """Stores the rows atomically and durably."""

    def scan(self, start: bytes, end: bytes) -> list[bytes]: ...

    def close(self) -> None: ...


class Sqlite:
    def __init__(self, folder: Path) -> None:
        self.db = sqlite3.connect(folder / "db")
        self.db.executescript(
            f"PRAGMA auto_vacuum=FULL; PRAGMA cache_size=-{CACHE_BYTES >> 10};"
            "PRAGMA synchronous=FULL; PRAGMA secure_delete=OFF;"
            "CREATE TABLE IF NOT EXISTS rows(key BLOB UNIQUE, value BLOB)"
        )

    def write(self, rows: dict[bytes, bytes]) -> None:
        with self.db:
            self.db.executemany("REPLACE INTO rows VALUES(?, ?)", sorted(rows.items()))

    def scan(self, start: bytes, end: bytes) -> list[bytes]:
        query = "SELECT value FROM rows WHERE key >= ? AND key < ? ORDER BY key"
        return [value for (value,) in self.db.execute(query, (start, end))]

    def close(self) -> None:
        self.db.close()


class Lmdb:
    """Has no cache of its own: it maps the whole file."""

    def __init__(self, folder: Path) -> None:
        import lmdb

        self.db = lmdb.open(str(folder), map_size=1 << 38, readahead=False)

    def write(self, rows: dict[bytes, bytes]) -> None:
        with self.db.begin(write=True) as transaction:
            transaction.cursor().putmulti(sorted(rows.items()))

    def scan(self, start: bytes, end: bytes) -> list[bytes]:
        with self.db.begin() as transaction:
            cursor, values = transaction.cursor(), []
            found = cursor.set_range(start)
            while found and cursor.key() < end:
                values.append(cursor.value())
                found = cursor.next()
            return values

    def close(self) -> None:
        self.db.close()


class RocksDb:
    """Compresses blocks of 32 kB itself. It writes no log, because Rejoin has its own."""

    def __init__(self, folder: Path) -> None:
        import rocksdict

        self.library = rocksdict
        table = rocksdict.BlockBasedOptions()
        table.set_block_size(32 << 10)
        table.set_block_cache(rocksdict.Cache(CACHE_BYTES))
        options = rocksdict.Options(raw_mode=True)
        options.set_block_based_table_factory(table)
        options.set_compression_type(rocksdict.DBCompressionType.zstd())
        self.db = rocksdict.Rdict(str(folder), options)

    def write(self, rows: dict[bytes, bytes]) -> None:
        batch, options = self.library.WriteBatch(raw_mode=True), self.library.WriteOptions()
        options.disable_wal = True
        for key, value in rows.items():
            batch.put(key, value)
        self.db.write(batch, options)
        self.db.flush()

    def scan(self, start: bytes, end: bytes) -> list[bytes]:
        cursor, values = self.db.iter(), []
        cursor.seek(start)
        while cursor.valid() and cursor.key() < end:
            values.append(cursor.value())
            cursor.next()
        return values

    def close(self) -> None:
        self.db.close()
