"""Backups of a node whose clock is wrong, or was."""

import calendar
import re
import time
from datetime import datetime

import pytest
from backed_up import SPACE, URL
from fake_clocks import clock_off_by
from real_nodes import put, wait_until

DAY = 86400
HAS_PEERS = "[overlay]\n" + SPACE


def listed_ages(node):
    times = re.findall(r"^(\S+)Z ", node.run("backup", "--list"), re.MULTILINE)
    return [time.time() - datetime.fromisoformat(f"{one}+00:00").timestamp() for one in times]


def upload_with_a_future_id(node, s3, days_ago=0):
    """Leaves what 0.2.0 uploads with a clock that is a year ahead."""
    before = set(s3.keys())
    s3.seconds_ahead = 365 * DAY
    with clock_off_by(365):
        _, url = node.upload()
    s3.seconds_ahead = 0
    s3.written_at |= dict.fromkeys(set(s3.keys()) - before, time.time() - days_ago * DAY)
    return url


@pytest.mark.parametrize("days", [365, -5 * 365])
def test_one_start_with_a_wrong_clock_deletes_nothing_and_misdates_nothing(make_node, days):
    node = make_node(increments_max=0).start()
    urls = [node.upload()[1] for _ in range(3)]
    node.stop()
    node.change(scheduled=True, every_ms=100)
    with clock_off_by(days):
        node.start()
    node.wait_for_backups()
    node.stop()
    node.start().wait_for_backups()
    node.stop()
    assert node.listed()[:3] == urls
    assert all(abs(age) < 600 for age in listed_ages(node))


@pytest.mark.parametrize("days", [365, -365])
def test_a_jump_of_the_services_clock_deletes_nothing_and_hides_no_later_backup(node, s3, days):
    urls = []
    for step, ahead in enumerate([0, 0, days, days, 0, 0]):
        s3.seconds_ahead = ahead * DAY
        node.write(put("/k", step))
        urls.append(node.upload("--full")[1])
    assert sorted(node.listed()) == urls
    node.restore()
    assert node.get("/k") == 5


def test_a_first_backup_under_an_unset_clock_can_seed_a_node(make_node, node):
    node.write(put("/k", 1))
    with clock_off_by(-5 * 365):
        node.upload()
    assert make_node("b", HAS_PEERS, seed_url=URL).start().get("/k") == 1


def test_a_backup_with_a_future_id_does_not_hide_newer_ones_of_other_nodes(make_node, node, s3):
    other = make_node("b").start()
    for one in [node, other]:
        one.write(put("/k", one.name))
    stale = upload_with_a_future_id(node, s3, days_ago=1)
    _, fresh = other.upload()
    assert node.listed() == [stale, fresh]
    assert make_node("c", seed_url=URL).start().get("/k") == "b"


def test_backups_that_follow_a_future_id_have_their_real_times(node, s3, tmp_path):
    node.write(put("/k", 1))
    first = upload_with_a_future_id(node, s3, days_ago=2)
    node.write(put("/k", 2))
    _, second = node.upload()
    assert [round(age / DAY) for age in listed_ages(node)] == [2, 0]
    yesterday = time.strftime("%FT%TZ", time.gmtime(time.time() - DAY))
    assert first in node.run("restore", "--directory", tmp_path / "then", "--at", yesterday, URL)
    assert second in node.restore()
    assert node.get("/k") == 2


def test_a_future_id_does_not_hide_that_a_backup_is_old(make_node, node, s3):
    url = upload_with_a_future_id(node, s3, days_ago=300)
    for name, source in {"b": URL, "c": url}.items():
        said = make_node(name, HAS_PEERS).run("restore", source)
        made = calendar.timegm(
            time.strptime(re.findall(r"backup of .*, (\d+-\d+-\d+)", said)[0], "%Y-%m-%d")
        )
        assert 299 <= (time.time() - made) / DAY <= 302


def test_the_schedule_counts_from_the_real_time_of_a_future_id(make_node, s3):
    node = make_node(every_ms="7d").start()
    upload_with_a_future_id(node, s3, days_ago=2)
    node.destroy()
    node.change(scheduled=True)
    node.start()
    wait_until(lambda: round(node.metric("rejoin_backup_age_seconds") / DAY) == 2, "the age")
