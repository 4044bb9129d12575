"""Pydantic AI approvals behind a load balancer."""

from contextlib import suppress

import pytest
from pydantic_ai import Agent, Conversation, DeferredToolRequests

import rejoin
from rejoin.pydantic_ai import ApprovalRefused, ApproveOnce, RejoinConversationStore


@pytest.mark.parametrize("fault", ["lose request", "lose response"])
async def test_an_approval_whose_claim_meets_a_fault_runs_once(cluster, relay, connect, fault):
    balancer = relay(*cluster("ab"))
    store = RejoinConversationStore(connect(balancer, retry_for=1).space("s"))
    approve_once = ApproveOnce(store, timeout=60)
    agent = Agent("test", output_type=[str, DeferredToolRequests], capabilities=[approve_once])
    paid = []

    @agent.tool_plain(requires_approval=True)
    def pay() -> str:
        paid.append(1)
        return "paid"

    await store.save(await agent.run("Pay.", conversation=Conversation(conversation_id="c")))
    paused = await store.load("c")
    answers = paused.deferred_tool_requests.build_results(approve_all=True)
    balancer.requests.clear()
    balancer.faults += [None, fault]  # the claim follows one read
    for _ in range(3):
        with suppress(ApprovalRefused, rejoin.OutcomeUnknown):
            await store.save(await agent.run(conversation=paused, deferred_tool_results=answers))
    assert b"required" in [body for name, _, body in balancer.requests if name != "hello"][1]
    assert paid == [1]
    assert (await store.load("c")).messages[2].parts[0].content == "paid"
