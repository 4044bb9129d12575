"""The streamable HTTP transport. It keeps no sessions, so any server can answer any request."""

from collections.abc import Callable

from mcp.server.mcpserver import Context
from mcp.server.transport_security import TransportSecuritySettings
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from rejoin.errors import Error, Forbidden, InvalidArgument, Unauthorized
from rejoin.mcp._store import Store
from rejoin.mcp._tools import create_server

# A page that rebinds its DNS name has no token, so any Host is safe, and proxies need no setting.
_SECURITY = TransportSecuritySettings(
    validate_host=False, allowed_origins=["http://127.0.0.1:*", "http://localhost:*"]
)


def create_app(store_of: Callable[[str], Store]) -> Starlette:
    async def authenticate(request: Request, proceed: RequestResponseEndpoint) -> Response:
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        if scheme.lower() != "bearer" or not token:
            return _refusal(401, "send an access token in the header Authorization: Bearer TOKEN")
        try:
            request.state.store = await run_in_threadpool(store_of, token)
        except (Unauthorized, InvalidArgument) as error:
            return _refusal(401, error.message)
        except Error as error:
            return _refusal(403 if isinstance(error, Forbidden) else 503, error.message)
        return await proceed(request)

    app = create_server(_callers_store).streamable_http_app(
        stateless_http=True, json_response=True, transport_security=_SECURITY
    )
    app.add_middleware(BaseHTTPMiddleware, dispatch=authenticate)
    return app


def _callers_store(context: Context) -> Store:
    assert context.request_context.request
    store: Store = context.request_context.request.state.store
    return store


def _refusal(status: int, message: str) -> Response:
    challenge = {"WWW-Authenticate": 'Bearer realm="rejoin"'} if status == 401 else None
    return JSONResponse({"error": message}, status, challenge)
