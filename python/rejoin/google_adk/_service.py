"""The ADK's interface for sessions, and their stored layout.

```
/adk/<app>/state/<key>                         register   JSON text; the `app:` keys
          /users/<user>/state/<key>            register   JSON text; the `user:` keys
                       /sessions/<id>          a session
<session>/state/<key>                          register   JSON text
         /events/<event id>                    register   JSON text: `parents` and `event`
         /order                                log        JSON text: `[event id, ancestor count]`
         /updated                              register   seconds since the Unix epoch
```

`order` only finds the latest events. It lacks those that release 0.2.0 has written.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from datetime import timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

from google.adk.errors.already_exists_error import AlreadyExistsError
from google.adk.errors.session_not_found_error import SessionNotFoundError
from google.adk.events import Event, EventActions
from google.adk.platform.time import get_time
from google.adk.platform.uuid import new_uuid
from google.adk.sessions import BaseSessionService, Session, State
from google.adk.sessions.base_session_service import GetSessionConfig, ListSessionsResponse

import rejoin
from rejoin._adapters import checked_space, checked_ttl
from rejoin._data.ref import duration_ms
from rejoin._link.wire import Json
from rejoin.google_adk._history import Entry, History, complete_suffixes, heads
from rejoin.google_adk._merge import conversation, needs_earlier_events
from rejoin.google_adk._paging import Position, page_of

if TYPE_CHECKING:  # new in ADK 2.18
    from google.adk.sessions.base_session_service import ListSessionsConfig

_WINDOW_MAX = 100_000  # below the limit of paths in one request
_LISTED_PER_READ = 1000


class _Stored(NamedTuple):
    updated: float
    state: dict[str, Any]
    events: list[Event]
    heads: list[str]
    total: int  # the number of stored events, including those that were not read


class _Paths:
    def __init__(self, app: str, user: str = "", session: str = "") -> None:
        self.users = rejoin.path("adk", app, "users")
        self.user = self.users + rejoin.path(user)
        self.sessions = self.user + "/sessions"
        self.session = self.sessions + rejoin.path(session)
        self.events = self.session + "/events"
        self.order = self.session + "/log:order"
        self.updated = self.session + "/register:updated"
        self.states = {  # by the prefix of their keys
            State.APP_PREFIX: rejoin.path("adk", app, "state"),
            State.USER_PREFIX: self.user + "/state",
            "": self.session + "/state",
        }


class RejoinSessionService(BaseSessionService):
    """A session service that is replicated between regions.

    Concurrent runs of one session are all kept, so it never raises `StaleSessionError`. With `ttl`,
    a session expires that many seconds after its last event; app and user state stay.
    """

    def __init__(self, space: rejoin.AnySpace, *, ttl: float | timedelta | None = None) -> None:
        self._space = checked_space(space)
        self._ttl_ms = duration_ms(checked_ttl(ttl))

    async def create_session(
        self,
        *,
        app_name: str,
        user_id: str,
        state: dict[str, Any] | None = None,
        session_id: str | None = None,
    ) -> Session:
        session_id = (session_id or "").strip() or new_uuid()
        paths, now = _Paths(app_name, user_id, session_id), get_time()
        stored = await self._read(*paths.states.values())
        state = _as_json(_lasting(state or {}))
        try:
            await self._write(paths, [*_assignments(paths, state), _set(paths.updated, now)], False)
        except rejoin.Conflict:
            raise AlreadyExistsError(f"Session with id {session_id} already exists.") from None
        session = Session(id=session_id, app_name=app_name, user_id=user_id, last_update_time=now)
        session.state = _state(*stored) | state
        _remember_position(session, [], 0)
        return session

    async def get_session(
        self,
        *,
        app_name: str,
        user_id: str,
        session_id: str,
        config: GetSessionConfig | None = None,
    ) -> Session | None:
        session_id = session_id.strip()
        paths = _Paths(app_name, user_id, session_id)
        config = config or GetSessionConfig()
        found = await self._load(paths, config.num_recent_events)
        if not found:
            return None
        events = found.events
        if config.after_timestamp is not None:
            events = [event for event in events if event.timestamp >= config.after_timestamp]
        if config.num_recent_events is not None:
            events = events[max(0, len(events) - config.num_recent_events) :]
        session = Session(
            id=session_id,
            app_name=app_name,
            user_id=user_id,
            state=found.state,
            events=events,
            last_update_time=found.updated,
        )
        _remember_position(session, found.heads, found.total)
        return session

    async def list_sessions(
        self, *, app_name: str, user_id: str | None = None
    ) -> ListSessionsResponse:
        positions = await self._positions(app_name, user_id)
        return ListSessionsResponse(sessions=await self._without_events(app_name, positions))

    async def list_sessions_advanced(
        self, *, app_name: str, user_id: str | None = None, config: ListSessionsConfig | None = None
    ) -> ListSessionsResponse:
        """List sessions, most recently updated first. A page token is valid in every region."""
        size, token = (config.page_size, config.page_token) if config else (None, None)
        page, token = page_of(await self._positions(app_name, user_id), user_id, size, token)
        sessions = await self._without_events(app_name, page)
        return ListSessionsResponse(sessions=sessions, next_page_token=token)

    async def delete_session(self, *, app_name: str, user_id: str, session_id: str) -> None:
        """Delete the session. Events that another region appends concurrently are kept."""
        session = _Paths(app_name, user_id, session_id.strip()).session
        await self._space.node.run(self._space.apply([{"op": "remove", "path": session}]))

    async def erase_session(self, *, app_name: str, user_id: str, session_id: str) -> None:
        """Make all members destroy the session, with its history, attachments and search entries.

        App and user state stay, and so do events that another region appends concurrently.
        """
        await self._space["adk"][app_name]["users"][user_id]["sessions"][session_id.strip()].erase()

    async def erase_user(self, *, app_name: str, user_id: str) -> None:
        """Erase the user's state and all sessions in this app, even deleted and expired ones."""
        await self._space["adk"][app_name]["users"][user_id].erase()

    async def get_user_state(self, *, app_name: str, user_id: str) -> dict[str, Any]:
        (stored,) = await self._read(_Paths(app_name, user_id).states[State.USER_PREFIX])
        return _state(None, None, stored)

    async def append_event(self, session: Session, event: Event) -> Event:
        await self._store(session, [event])
        return await super().append_event(session, event)

    async def append_events(self, session: Session, events: list[Event]) -> list[Event]:
        """Store all of the events or none. An event whose ID is already stored is skipped."""
        await self._store(session, events)
        return [await BaseSessionService.append_event(self, session, event) for event in events]

    async def _positions(self, app: str, user: str | None) -> list[Position]:
        """Return the sessions of one user, or of all, in the order of their last updates."""
        times = {"path": "/sessions", "each": {"path": "/register:updated"}}
        if user is None:
            (users,) = await self._read({"path": _Paths(app).users, "each": times})
        else:
            users = {user: (await self._read(times | {"path": _Paths(app, user).sessions}))[0]}
        return sorted(
            Position(updated, user_id, session_id)
            for user_id, sessions in (users or {}).items()
            for session_id, updated in (sessions or {}).items()
            if updated is not None
        )

    async def _without_events(self, app: str, positions: list[Position]) -> list[Session]:
        sessions = []
        for start in range(0, len(positions), _LISTED_PER_READ):
            batch = positions[start : start + _LISTED_PER_READ]
            scopes = [_Paths(app, each.user_id, each.id).states.values() for each in batch]
            paths = list({path for scope in scopes for path in scope})
            states = dict(zip(paths, await self._read(*paths), strict=True))
            sessions += [
                Session(app_name=app, state=_state(*map(states.get, scope)), **each._asdict())
                for each, scope in zip(batch, scopes, strict=True)
            ]
        return sessions

    async def _load(self, paths: _Paths, recent: int | None) -> _Stored | None:
        """Read all events, or at least the `recent` last ones."""
        if recent is not None and (found := await self._load_recent(paths, recent)):
            return found
        updated, texts, *states = await self._read(
            paths.updated, paths.events, *paths.states.values()
        )
        if updated is None:
            return None
        entries = _entries((texts or {}).values())
        events = conversation(History(entries))
        return _Stored(updated, _state(*states), events, heads(entries), len(entries))

    async def _load_recent(self, paths: _Paths, recent: int) -> _Stored | None:
        """Return None if all events have to be read."""
        wanted = window = max(recent, 1)  # an appended event needs its parents
        while window <= _WINDOW_MAX:
            updated, total, tail, *states = await self._read(
                paths.updated,
                {"path": paths.events, "as": "size"},
                {"path": paths.order, "from": -window},
                *paths.states.values(),
            )
            if updated is None or len(tail or ()) < window:
                return None
            suffixes = complete_suffixes(map(json.loads, tail), total or 0)
            if ids := next((each for each in suffixes if len(each) >= wanted), None):
                texts = await self._read(*(_register(paths.events, each) for each in ids))
                if None in texts:  # the session was deleted meanwhile
                    return None
                history = History(entries := _entries(texts))
                if needs_earlier_events(history):
                    return None
                if len(events := conversation(history)) >= recent:
                    return _Stored(updated, _state(*states), events, heads(entries), total)
                wanted = len(ids) + recent - len(events)  # some summaries are omitted
            window *= 2
        return None

    async def _store(self, session: Session, events: list[Event]) -> None:
        if not (events := [event for event in events if not event.partial]):
            return
        paths = _Paths(session.app_name, session.user_id, session.id)
        if marker := getattr(session, "_storage_update_marker", None):
            parents, seen = json.loads(marker)
        else:  # the object comes from a listing, or from JSON
            found = await self._load(paths, 0)
            parents, seen = (found.heads, found.total) if found else ([], 0)
        operations = []
        for event in events:
            delta = _lasting(event.actions.state_delta)
            actions = event.actions.model_copy(update={"state_delta": delta})
            entry = Entry(parents=parents, event=event.model_copy(update={"actions": actions}))
            place = _register(paths.events, event.id)
            writes = [_set(place, entry.model_dump_json(exclude_none=True))]
            writes.append(
                {"op": "push", "path": paths.order, "value": json.dumps([event.id, seen])}
            )
            writes += [*_assignments(paths, _as_json(delta)), _set(paths.updated, event.timestamp)]
            operations.append({"op": "when", "if": [_exists(place, False)], "ops": writes})
            parents, seen = [event.id], seen + 1
        try:
            await self._write(paths, operations, True)
        except rejoin.Conflict:
            raise SessionNotFoundError(f"Session {session.id} not found.") from None
        session.last_update_time = events[-1].timestamp
        _remember_position(session, parents, seen)

    async def _write(self, paths: _Paths, operations: list[Json], must_exist: bool) -> None:
        if self._ttl_ms:
            operations.append({"op": "expire", "path": paths.session, "in_ms": self._ttl_ms})
        conditions = {"if": [_exists(paths.updated, must_exist)]}
        await self._space.node.run(self._space.apply(operations, **conditions))

    async def _read(self, *queries: str | Json) -> list[Any]:
        answer = await self._space.call("read", paths=queries)
        return [result and result["value"] for result in answer["results"]]


def _remember_position(session: Session, parents: list[str], seen: int) -> None:
    """Note the parents of the next event, and the number of its ancestors."""
    # The ADK reserves this attribute for session services, and copies it with the session.
    session._storage_update_marker = json.dumps([parents, seen])


def _entries(texts: Iterable[str]) -> list[Entry]:
    return [Entry.model_validate_json(text) for text in texts]


def _lasting(state: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in state.items() if not key.startswith(State.TEMP_PREFIX)}


def _as_json(state: dict[str, Any]) -> dict[str, Any]:
    """Convert values as the ADK does: one that JSON cannot represent becomes a string."""
    return dict(EventActions(state_delta=state).model_dump(mode="json")["state_delta"])


def _state(*scopes: dict[str, str] | None) -> dict[str, Any]:
    """Combine the stored state of an app, a user and a session."""
    return {
        prefix + key: json.loads(text)
        for prefix, scope in zip((State.APP_PREFIX, State.USER_PREFIX, ""), scopes, strict=True)
        for key, text in (scope or {}).items()
    }


def _assignments(paths: _Paths, state: dict[str, Any]) -> list[Json]:
    operations = []
    for key, value in state.items():
        prefix = next(prefix for prefix in paths.states if key.startswith(prefix))
        place = _register(paths.states[prefix], key.removeprefix(prefix))
        operations.append(_set(place, json.dumps(value, ensure_ascii=False)))
    return operations


def _register(parent: str, name: str) -> str:
    return f"{parent}/register:{rejoin.escape(name)}"


def _set(path: str, value: object) -> Json:
    return {"op": "set", "path": path, "value": value}


def _exists(path: str, exists: bool) -> Json:
    return {"path": path, "as": "type", "exists": exists}
