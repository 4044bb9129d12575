"""A worker of a service whose LangChain agent pays after an approval.

A request is one line of JSON. The worker answers with lines of JSON, and cancels the request if the
client disconnects, as web frameworks do. Each payment adds a line to the ledger.
"""

import asyncio
import json
import os
import random
import signal
from contextlib import AsyncExitStack
from uuid import uuid4

from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware
from langchain.tools import ToolRuntime
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, HumanMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langchain_core.tools import tool
from langgraph.types import Command

import rejoin
from rejoin.langgraph import RejoinSaver, ResumeRefused, asend_message, auto_merge, recovering

DEATHS_PER_STEP = 0.02


class Model(BaseChatModel):
    """Calls the tool that the user names, and then reports its result."""

    @property
    def _llm_type(self):
        return "scripted"

    def bind_tools(self, *_, **__):
        return self

    def _generate(self, messages, *_, **__):
        last = messages[-1]
        if last.type == "human":
            call = {"name": last.content, "args": {}, "id": uuid4().hex}
            message = AIMessage("", tool_calls=[call])
        else:
            risk_death()
            message = AIMessage(f"Result: {last.content}")
        return ChatResult(generations=[ChatGeneration(message=message)])


def risk_death():
    if random.random() < DEATHS_PER_STEP:
        os.kill(os.getpid(), signal.SIGKILL)


def agent_on(space, ledger):
    async def pay(runtime: ToolRuntime) -> str:
        """Pays."""
        risk_death()
        with ledger.open("a") as file:
            print(runtime.config["configurable"]["thread_id"], runtime.tool_call_id, file=file)
        await asyncio.sleep(0.05)
        risk_death()
        return "paid"

    names = ["pay", "pay_with_key"]
    agent = create_agent(
        Model(),
        [tool(name)(pay) for name in names],
        middleware=[HumanInTheLoopMiddleware(dict.fromkeys(names, True))],
        checkpointer=RejoinSaver(space),
    )
    return auto_merge(agent, idempotent=["pay_with_key"], lease=3, resume_timeout=2)


async def handle(agent, request, writer):
    def send(**fields):
        writer.write(json.dumps(fields).encode() + b"\n")

    config = {"configurable": {"thread_id": request["thread"]}}
    try:
        if "say" in request:
            await asend_message(agent, config, HumanMessage(request["say"], id="first"))
        else:
            command = Command(resume={request["approve"]: {"decisions": [{"type": "approve"}]}})
            async for _ in agent.astream(command, config, stream_mode="values"):
                send(status="streaming")
        state = await agent.aget_state(config)
        send(status="done", interrupts=[each.id for each in state.interrupts])
    except ResumeRefused as error:
        send(status="retry" if error.retryable else "refused", reason=error.reason)
    except (rejoin.ConnectionLost, rejoin.Timeout, rejoin.Unavailable) as error:
        send(status="retry", reason=repr(error))
    except Exception as error:
        send(status="failed", reason=repr(error))


async def serve(listener, url, token, ledger):
    async def connection(reader, writer):
        if line := await reader.readline():
            work = asyncio.ensure_future(handle(agent, json.loads(line), writer))
            hangup = asyncio.ensure_future(reader.read())
            await asyncio.wait([work, hangup], return_when=asyncio.FIRST_COMPLETED)
            work.cancel()
        writer.close()

    async with AsyncExitStack() as stack:
        node = await stack.enter_async_context(rejoin.aio.connect(url, token=token))
        agent = agent_on(await node.space("threads"), ledger)
        await stack.enter_async_context(recovering(agent))
        await (await asyncio.start_server(connection, sock=listener)).serve_forever()
