import django
from cluster import LOCAL_URLS, A, B, partition, synchronize
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import caches
from django.test import override_settings
from real_nodes import wait_until

BACKEND = "django.core.cache.backends.redis.RedisCache"
settings.configure(
    SECRET_KEY="for this test",
    CACHES={
        "default": {"BACKEND": BACKEND, "LOCATION": A},
        "b": {"BACKEND": BACKEND, "LOCATION": B},
        **{url: {"BACKEND": BACKEND, "LOCATION": url} for url in LOCAL_URLS},
    },
)
django.setup()


def session(alias, key=None):
    with override_settings(SESSION_CACHE_ALIAS=alias):
        return SessionStore(key)


def test_every_node_serves_the_cache():
    a, b = caches["default"], caches["b"]
    a.set_many({"page": {"title": "Köln"}, "stale": "old", "views": 0})
    synchronize()
    assert [a.incr("views"), b.incr("views", 2), a.incr("views", 5)] == [1, 3, 8]
    assert [each.add("first", "mine") for each in (a, b)] == [True, False]
    b.delete("stale")
    synchronize()
    for each in a, b:
        assert each.get_many(["page", "stale", "views"]) == {"page": {"title": "Köln"}, "views": 8}

    assert b.touch("page", 1)
    wait_until(lambda: not a.has_key("page"), "the expiry on the other node")
    b.clear()
    synchronize()
    assert a.get("views") is None


def test_local_rules_serve_the_cache_in_a_partition():
    a, b = (caches[url] for url in LOCAL_URLS)
    a.set_many({"stale": "old", "views": 1})
    with partition():
        a.incr("views", 2)
        b.incr("views", 5)
        b.delete("stale")
        assert [each.add("first", "mine") for each in (a, b)] == [True, True]
    for each in a, b:
        assert each.get_many(["stale", "views"]) == {"views": 8}


def test_every_node_serves_a_session():
    login = session("default")
    login["user"] = "ada"
    login.save()
    first_key = login.session_key
    synchronize()

    moved = session("b", first_key)
    assert moved["user"] == "ada"
    moved.cycle_key()
    moved["cart"] = [1, 2]
    moved.save()
    key = moved.session_key
    synchronize()
    assert not login.exists(first_key)
    assert dict(session("default", key).items()) == {"user": "ada", "cart": [1, 2]}

    session("default", key).flush()
    synchronize()
    assert not moved.exists(key)


def test_a_concurrent_save_undoes_a_logout():
    login = session("default")
    login["user"] = "ada"
    login.save()
    key = login.session_key
    with partition():
        session("b", key).flush()
        login["cart"] = [1]
        login.save()
    assert session("b", key)["user"] == "ada"
