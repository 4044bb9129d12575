"""An approval takes effect once, or not at all and can be repeated."""

import asyncio
import itertools
import operator
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Annotated, TypedDict

import anyio
import pytest
from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables import RunnableLambda
from langgraph.graph import START, StateGraph
from langgraph.types import Command, RetryPolicy, Send, interrupt

from rejoin.langgraph import RejoinSaver, ResumeRefused, _continuation, _waits, auto_merge, decide
from rejoin.langgraph._threads.scopes import ByThread

PATIENT = 60
THREAD = {"configurable": {"thread_id": "t"}}


class Order(TypedDict):
    log: Annotated[list[str], operator.add]


class Failing(BaseCallbackHandler):
    """Fails each task before its node starts."""

    raise_error = True

    def on_chain_start(self, *_, parent_run_id=None, **__):
        if parent_run_id:
            raise ZeroDivisionError


class Shop:
    """A graph that asks for approval and then pays. `report` learns of "start" and of payments."""

    def __init__(self, space, kind="sync", *, once=True, timeout=PATIENT, report=None, lease=15):
        self.events = []
        report = report or self.events.append

        def pay(_):
            report("start")
            answer = interrupt("pay?")
            report(answer)
            return {"log": [answer]}

        async def apay(state):
            return pay(state)

        node = {"async": apay, "runnable": RunnableLambda(pay)}.get(kind, pay)
        if kind == "nested":
            node = StateGraph(Order).add_node(pay).add_edge(START, "pay").compile()
        builder = StateGraph(Order).add_node("pay", node, retry_policy=RetryPolicy())
        graph = builder.add_edge(START, "pay").compile(RejoinSaver(space))
        self.graph = auto_merge(graph, resume_once=once, resume_timeout=timeout, lease=lease)

    def ask(self, thread=THREAD):
        (asked,) = self.graph.invoke({"log": []}, thread)["__interrupt__"]
        self.events.clear()
        return asked.id

    def answer(self, asked, answer="yes", thread=THREAD):
        return self.graph.invoke(Command(resume={asked: answer}), thread)["log"]

    def abandon(self, command):
        """Leaves the thread answered but not started."""
        with pytest.raises(ZeroDivisionError):
            self.graph.invoke(command, {**THREAD, "callbacks": [Failing()]})
        assert self.events == []


def refusal(action, *arguments):
    with pytest.raises(ResumeRefused) as raised:
        action(*arguments)
    return raised.value


def thread_of(number):
    return {"configurable": {"thread_id": str(number)}}


@pytest.fixture
def sent(monkeypatch):
    """The async requests. Each is suspended before and after the node runs it, however fast."""
    requests, route = [], ByThread._for

    class Suspending:
        def __init__(self, *arguments):
            self.call = route(*arguments).call

        async def acall(self, request):
            await asyncio.sleep(0)
            requests.append(request)
            answer = self.call(request)
            await asyncio.sleep(0)
            return answer

    monkeypatch.setattr(ByThread, "_for", lambda *arguments: Suspending(*arguments))
    monkeypatch.setattr(_waits, "_CLEANUP_SECONDS", PATIENT)
    return requests


async def cancel_at(callbacks, library, work):
    """Cancels the work after so many callbacks of the event loop. Returns False if it finished."""
    counter, run = itertools.count(), asyncio.Handle._run
    scope = anyio.CancelScope()

    async def scoped():
        with scope:
            await work()

    task = asyncio.ensure_future(scoped() if library == "anyio" else work())

    def counting(handle):
        run(handle)
        if next(counter) == callbacks:
            (scope if library == "anyio" else task).cancel()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(asyncio.Handle, "_run", counting)
        await asyncio.wait([task])
    return task.cancelled() or task.result() or scope.cancelled_caught


@pytest.mark.socket_only
@pytest.mark.parametrize(
    ("library", "kind", "mode"),
    [
        ("asyncio", "sync", "values"),
        ("asyncio", "nested", "messages"),
        ("anyio", "async", "values"),
        ("anyio", "sync", "messages"),
    ],
)
@pytest.mark.usefixtures("sent")
def test_a_run_is_cancelled_at_every_await(node, library, kind, mode):
    space = node.space(f"cancelled-{library}-{kind}", wait="applied")
    shop, outcomes = Shop(space, kind, timeout=0), []
    for number in itertools.count():
        thread = thread_of(number)
        command = Command(resume={asyncio.run(aask(shop, thread)): "yes"})

        async def approve(command=command, thread=thread):
            async for _ in shop.graph.astream(command, thread, stream_mode=mode):
                pass

        async def leave(number=number):
            was_cancelled = await cancel_at(number, library, approve)
            while _waits._detached:
                await asyncio.wait(_waits._detached)
            return was_cancelled

        if not asyncio.run(leave()):
            break
        has_started = bool(shop.events)
        try:
            asyncio.run(approve())
            outcomes.append("repeated")
        except ResumeRefused as error:
            outcomes.append(error.reason)
        assert outcomes[-1] == ("resumed" if has_started else "repeated"), number
        assert shop.events == ["start", "yes"], number
        assert shop.graph.get_state(thread).values["log"] == ["yes"], number
    assert [stage for stage, _ in itertools.groupby(outcomes)] == ["repeated", "resumed"]
    assert shop.events == ["start", "yes"]


async def aask(shop, thread):
    (asked,) = (await shop.graph.ainvoke({"log": []}, thread))["__interrupt__"]
    shop.events.clear()
    return asked.id


def die_at(moment, action):
    """Runs the action in a process that is killed before or after one of its requests."""
    if not (child := os.fork()):
        moments, route = itertools.count(), ByThread._for

        def tick():
            if threading.current_thread().name != "rejoin-lease" and next(moments) == moment:
                os.kill(os.getpid(), signal.SIGKILL)

        class Deadly:
            def __init__(self, *arguments):
                self.transport = route(*arguments)

            def call(self, request):
                tick()
                answer = self.transport.call(request)
                tick()
                return answer

        ByThread._for = lambda *arguments: Deadly(*arguments)
        try:
            action()
            os._exit(0)
        finally:
            os._exit(1)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    assert code in (0, -signal.SIGKILL)
    return code != 0


@pytest.mark.socket_only
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.parametrize("kind", ["runnable", "nested"])
def test_the_process_is_killed_at_every_request(space, tmp_path, kind):
    ledger = tmp_path / "ledger"

    def report(event):
        with ledger.open("a") as file:
            print(event, file=file)

    shop, outcomes = Shop(space, kind, timeout=0, report=report, lease=0.05), []
    for moment in itertools.count():
        thread = thread_of(moment)
        asked = shop.ask(thread)
        ledger.write_text("")
        if not die_at(moment, lambda asked=asked, thread=thread: shop.answer(asked, "yes", thread)):
            break
        if ledger.read_text():
            assert refusal(shop.answer, asked, "again", thread).resumed
            outcomes.append("ran")
        else:
            try:
                result = shop.graph.invoke(None, thread)
                outcomes.append("unanswered" if "__interrupt__" in result else "continued")
            except ResumeRefused as error:
                outcomes.append(error.reason)
                decide(shop.graph, thread, repeat=True)
            if outcomes[-1] == "unanswered":
                shop.answer(asked, "yes", thread)
        assert [line for line in ledger.read_text().split() if line != "start"] == ["yes"]
    stages = [stage for stage, _ in itertools.groupby(outcomes)]
    assert stages == ["unanswered", "continued", "started", "ran"]
    assert outcomes.count("started") == 1  # between the last response and the node's first line


def test_of_several_runs_that_continue_an_answer_one_pays(regions):
    shops = [Shop(space) for space in regions.spaces("s") * 2]
    shops[0].abandon(Command(resume={shops[0].ask(): "yes"}))
    regions.settle()
    start = threading.Barrier(len(shops))

    def continue_run(shop):
        start.wait()
        with suppress(ResumeRefused):
            shop.graph.invoke(None, THREAD)

    with ThreadPoolExecutor(len(shops)) as pool:
        list(pool.map(continue_run, shops))
    assert [event for shop in shops for event in shop.events] == ["start", "yes"]


def test_a_later_answer_replaces_one_that_has_not_started(space):
    shop = Shop(space)
    shop.ask()
    shop.abandon(Command(resume="yes", update={"log": ["first"]}))
    command = Command(resume="no", update={"log": ["second"]})
    assert shop.graph.invoke(command, THREAD)["log"] == ["second", "no"]


def test_a_recorded_answer_keeps_its_update_and_goto(space):
    shop = Shop(space)
    asked = shop.ask()
    shop.abandon(Command(resume={asked: "yes"}, update={"log": ["note"]}, goto=Send("pay", {})))
    result = shop.graph.invoke(None, THREAD)
    assert (result["log"], len(result["__interrupt__"])) == (["note", "yes"], 1)


def test_an_answer_without_an_id_does_not_approve_the_next_question(space):
    builder = StateGraph(Order).add_node("pay", lambda _: {"log": [interrupt(1), interrupt(2)]})
    graph = builder.add_edge(START, "pay").compile(RejoinSaver(space))
    auto_merge(graph, resume_once=True).invoke({"log": []}, THREAD)
    graph.invoke(Command(resume="yes"), THREAD)
    assert graph.invoke(None, THREAD)["__interrupt__"][0].value == 2


class Meanwhile(BaseCallbackHandler):
    """Acts once, after the run has recorded its answer and before its step."""

    raise_error = True

    def __init__(self, action):
        self.actions = [action]
        self.other_tasks = threading.Lock()

    def on_chain_start(self, *_, parent_run_id=None, **__):
        with self.other_tasks, ThreadPoolExecutor(1) as pool:
            if parent_run_id and self.actions:
                pool.submit(self.actions.pop()).result()


def test_a_run_that_is_overtaken_before_its_step_is_refused(space):
    slow, fast = Shop(space), Shop(space)
    asked = slow.ask()
    config = {**THREAD, "callbacks": [Meanwhile(lambda: fast.answer(asked, "no"))]}
    assert refusal(slow.answer, asked, "yes", config).reason == "resumed"
    assert (slow.events, fast.events) == ([], ["start", "no"])
    assert len(slow.graph.checkpointer.ends(THREAD)) == 1


@pytest.mark.parametrize("is_async", [False, True])
def test_a_run_that_is_overtaken_by_a_parallel_answer_begins_again(space, is_async):
    paid = []

    def pay(name):
        paid.append(interrupt(name))
        return {"log": [name]}

    builder = StateGraph(Order).add_node(pay)
    builder.add_conditional_edges(START, lambda _: [Send("pay", name) for name in "ab"])
    graph = auto_merge(builder.compile(RejoinSaver(space)), resume_once=True)
    first, second = graph.invoke({"log": []}, THREAD)["__interrupt__"]
    other = Meanwhile(lambda: graph.invoke(Command(resume={second.id: 2}), THREAD))
    arguments = Command(resume={first.id: 1}), {**THREAD, "callbacks": [other]}
    result = asyncio.run(graph.ainvoke(*arguments)) if is_async else graph.invoke(*arguments)
    assert (sorted(paid), result) == ([1, 2], {"log": ["a", "b"]})


def test_a_step_that_may_have_started_needs_take_over(space):
    failures = [SystemError()]

    def report(event):
        if event == "yes" and failures:
            raise failures.pop()

    shop = Shop(space, timeout=0, report=report)
    shop.graph.nodes["pay"].retry_policy = ()
    asked = shop.ask()
    with pytest.raises(SystemError):
        shop.answer(asked)
    for error in refusal(shop.answer, asked), refusal(shop.graph.invoke, None, THREAD):
        assert (error.reason, error.retryable) == ("started", False)
        assert "may have started" in str(error)
    shop.graph.checkpointer.take_over(THREAD)
    assert shop.graph.invoke(None, THREAD)["log"] == ["yes"]


@pytest.mark.socket_only
@pytest.mark.usefixtures("sent")
def test_a_state_update_is_cancelled_at_every_await(space):
    shop = Shop(space, timeout=0)
    for number in itertools.count():
        thread = thread_of(number)
        shop.ask(thread)

        async def update(thread=thread):
            await shop.graph.aupdate_state(thread, {"log": ["edited"]}, START)

        if not asyncio.run(cancel_at(number, "anyio", update)):
            break
        assert "__interrupt__" in shop.graph.invoke(None, thread)
    assert number > 10


def test_a_copy_with_another_saver_is_guarded(space, node):
    shop = Shop(space)
    shop.graph = shop.graph.copy({"checkpointer": RejoinSaver(node.space(space.name + "-tenant"))})
    asked = shop.ask()
    assert shop.answer(asked) == ["yes"]
    assert refusal(shop.answer, asked).reason == "resumed"
    assert space.value() == {}


@pytest.mark.parametrize("once", [False, True])
def test_an_early_answer_waits_for_its_interrupt(regions, monkeypatch, once):
    here, there = regions.spaces("s")
    a, b = Shop(here, once=once), Shop(there, once=once, timeout=0.05)
    other = thread_of("with history")
    a.answer(a.ask(other), "earlier", other)
    regions.settle()
    regions.cut()
    asked, later = a.ask(), a.ask(other)
    for error in (
        refusal(b.answer, asked),
        refusal(b.graph.invoke, Command(resume="yes"), THREAD),
        refusal(b.answer, later, "yes", other),
    ):
        assert (error.reason, error.retryable, error.resumed) == ("not_arrived", True, False)

    def heal_and_pause():
        regions.heal()
        yield from _waits.pauses()

    monkeypatch.setattr(_continuation, "pauses", heal_and_pause)
    assert Shop(there, once=once).answer(later, "yes", other) == ["earlier", "yes"]


def test_a_repeated_answer_is_refused_without_waiting(space):
    shop, began = Shop(space, timeout=600), time.monotonic()
    asked = shop.ask()
    shop.answer(asked)
    assert refusal(shop.graph.invoke, Command(resume="yes"), THREAD).reason == "resumed"
    shop.ask()
    assert refusal(shop.answer, asked).reason == "resumed"
    assert time.monotonic() - began < 600


async def test_waiting_answers_hold_no_thread(regions):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    here, there = regions.spaces("s")
    a, b = Shop(here), Shop(there, "async", timeout=600)
    asked = [a.ask(thread_of(number)) for number in range(3)]
    regions.settle()
    regions.cut()
    asked.append(a.ask(thread_of(3)))
    commands = [Command(resume={each: "yes"}) for each in asked]
    runs = [asyncio.create_task(b.graph.ainvoke(c, thread_of(n))) for n, c in enumerate(commands)]
    while len(await there.aio["rejoin.requests"].value({})) < 3:
        await asyncio.sleep(0.01)
    await aask(b, thread_of("another user"))
    assert not any(run.done() for run in runs)
    regions.heal()
    assert await asyncio.gather(*runs) == [{"log": ["yes"]}] * 4
