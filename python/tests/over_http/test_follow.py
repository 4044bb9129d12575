"""A watch of appended content, when its node fails."""


def test_it_continues_on_another_node_without_repeating_anything(cluster, connect):
    a, b = cluster("ab")
    written = connect(b).space("s").text("answer")
    with connect(a, b, rule="reader").space("s").text("answer").follow(timeout=120) as stream:
        written.append("first half, ")
        assert next(stream).value == "first half, "
        a.kill()
        written.append("second half")
        appended = next(stream)
    assert (appended.value, appended.keep) == ("second half", None)
