"""Turns a replacement into the splices that merge best with concurrent edits."""

import re
from collections.abc import Iterator
from difflib import SequenceMatcher
from itertools import accumulate, takewhile
from operator import eq

# A word is replaced whole, with the blank before it. Concurrent replacements of 10 by 20 and by 30
# then merge as "20 30", and never as a word that no writer wrote.
_WORD = re.compile(r"[^\S\r\n]?\S+|\r\n|\s")


def splices(before: str, after: str) -> Iterator[tuple[int, int, str]]:
    """Yield the index, the count to remove and the text to insert for each change, last first."""
    old, new = _WORD.findall(before), _WORD.findall(after)
    head = _equal_words(old, new)
    tail = _equal_words(old[head:][::-1], new[head:][::-1])
    matcher = SequenceMatcher(None, old[head : len(old) - tail], new[head : len(new) - tail])
    starts = [0, *accumulate(map(len, old))]
    for kind, first, last, new_first, new_last in reversed(matcher.get_opcodes()):
        if kind == "equal":
            continue
        begin, end = starts[head + first], starts[head + last]
        text = "".join(new[head + new_first : head + new_last])
        if text and text == text.strip():  # a line's first word takes the blank after it instead
            blank = re.match(r"\r\n|\s|", before[end : end + 2])
            assert blank
            text, end = text + blank[0], end + len(blank[0])
        # Inserting first puts the text before the old words, and so before whatever follows them.
        if text:
            yield begin, 0, text
        if end > begin:
            yield begin + len(text), end - begin, ""


def _equal_words(old: list[str], new: list[str]) -> int:
    """How many words both lists begin with. Skipping them keeps the matcher's input short."""
    return sum(takewhile(bool, map(eq, old, new)))
