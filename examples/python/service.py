"""A chat service for several tenants, explained in docs/how-to/production.md.

    pip install ".[langgraph]" fastapi uvicorn
    export REJOIN_URL=https://rejoin.eu.example,https://rejoin.us.example
    export TENANT_TOKENS='{"acme": "..."}'
    uvicorn --app-dir examples/python service:app

It does not authenticate its callers: derive the tenant and the user from your own sign-in.
"""

import json
import logging
import os
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Annotated, Any

from fastapi import Body, Depends, FastAPI, HTTPException, Path, Request
from fastapi.responses import JSONResponse
from langchain_core.messages import AIMessage, HumanMessage
from langgraph.graph import END, START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

import rejoin
from rejoin.langgraph import (
    RejoinSaver,
    ResumeRefused,
    amerge,
    asend_message,
    auto_merge,
    recovering,
)


def model(state: MessagesState) -> dict[str, Any]:
    """A stand-in for a model."""
    return {"messages": [AIMessage(f"You said: {state['messages'][-1].content}")]}


def refund(state: MessagesState) -> dict[str, Any]:
    if not interrupt("Approve the refund?"):
        return {"messages": [AIMessage("Not refunded.")]}
    logging.getLogger("payments").warning("refunded")
    return {"messages": [AIMessage("Refunded.")]}


builder = StateGraph(MessagesState).add_node(model).add_node(refund).add_edge(START, "model")
builder.add_conditional_edges(
    "model", lambda state: "refund" if "refund" in state["messages"][-1].content else END
)
graphs: dict[str, Any] = {}


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with AsyncExitStack() as clients:
        for tenant, token in json.loads(os.environ["TENANT_TOKENS"]).items():
            node = await clients.enter_async_context(rejoin.aio.connect(token=token))
            saver = RejoinSaver(await node.space(f"tenant-{tenant}", wait=1))
            graphs[tenant] = auto_merge(builder.compile(checkpointer=saver), idempotent=["model"])
            await clients.enter_async_context(recovering(graphs[tenant]))
        yield


def graph_of(tenant: str) -> Any:
    if tenant not in graphs:
        raise HTTPException(404, "no such tenant")
    return graphs[tenant]


def config_of(user: str, thread: str) -> dict[str, Any]:
    return {"configurable": {"thread_id": f"{user}/{thread}"}, "metadata": {"user": user}}


app = FastAPI(lifespan=lifespan)
Graph = Annotated[Any, Depends(graph_of)]
Config = Annotated[dict[str, Any], Depends(config_of)]


@app.get("/{tenant}/{user}/threads")
async def threads(graph: Graph, user: str, cursor: str | None = None) -> dict[str, Any]:
    page = await graph.checkpointer.alist_threads({"user": user}, cursor=cursor)
    names = [each.thread_id.removeprefix(f"{user}/") for each in page.threads]
    return {"threads": names, "next": page.next}


@app.get("/{tenant}/{user}/threads/{thread}")
async def conversation(graph: Graph, config: Config) -> dict[str, Any]:
    await amerge(graph, config)
    state = await graph.aget_state(config)
    return {
        "messages": [each.content for each in state.values.get("messages", [])],
        "approvals": {each.id: each.value for each in state.interrupts},
    }


@app.put("/{tenant}/{user}/threads/{thread}/messages/{key}")
async def send(
    graph: Graph, config: Config, key: str, text: Annotated[str, Body(embed=True)]
) -> dict[str, Any]:
    await asend_message(graph, config, HumanMessage(text, id=f"user:{key}"))
    return await conversation(graph, config)


@app.put("/{tenant}/{user}/threads/{thread}/approvals/{key}")
async def approve(
    graph: Graph,
    config: Config,
    key: Annotated[str, Path(pattern="^[0-9a-f]{32}$")],
    approved: Annotated[bool, Body(embed=True)],
) -> dict[str, Any]:
    await graph.ainvoke(Command(resume={key: approved}), config, durability="sync")
    return await conversation(graph, config)


@app.exception_handler(ResumeRefused)
async def refused(_: Request, error: ResumeRefused) -> JSONResponse:
    return JSONResponse({"error": error.reason}, 503 if error.retryable else 409)


@app.exception_handler(rejoin.ConnectionLost)  # includes OutcomeUnknown
@app.exception_handler(rejoin.Timeout)  # includes CausalTimeout
@app.exception_handler(rejoin.Unavailable)
async def unavailable(_: Request, error: rejoin.Error) -> JSONResponse:
    return JSONResponse({"error": type(error).__name__}, 503)
