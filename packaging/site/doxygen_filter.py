"""Doxygen input filter: turns a header's plain `//` comments into documentation comments.

The first comment describes the file, a comment on its own lines describes the next declaration, and
a trailing comment describes the declaration on its line.
"""

import re
import sys
from pathlib import Path

# A `//` inside a string literal does not start a comment.
COMMENTED = re.compile(r'((?:[^"/]|"(?:\\.|[^"\\])*"|/(?!/))*)//(.*)')
LIST_ITEM = re.compile(r" *(-|\d+\.) ")


def escape(line: str) -> str:
    """Escapes the characters that Doxygen treats as markup, except inside `code`."""
    return re.sub(r"(`[^`]*`)|[\\@<>&#%$]", lambda found: found[1] or "\\" + found[0], line)


def to_markup(lines: list[str]) -> str:
    """Indented lines outside lists are examples or tables, and keep their layout."""
    output: list[str] = []
    in_list = in_verbatim = False
    for line in lines:
        in_list = bool(LIST_ITEM.match(line)) or (in_list and line.startswith(" "))
        verbatim = (line.startswith("  ") and not in_list) or (in_verbatim and not line)
        if verbatim != in_verbatim:
            output.append("\n@verbatim" if verbatim else "@endverbatim\n")
        in_verbatim = verbatim
        output.append(line if verbatim else escape(line))
    if in_verbatim:
        output.append("@endverbatim")
    # A zero-width space keeps these pairs from opening or closing a comment.
    return "\n".join(output).replace("*/", "*\u200b/").replace("/*", "/\u200b*")


def convert(source: str) -> str:
    lines = source.splitlines()
    output: list[str] = []
    position = 0
    while position < len(lines):
        is_first, line = position == 0, lines[position]
        position += 1
        found = COMMENTED.fullmatch(line)
        if not found or found[2].startswith((" ----", " namespace", " NOLINT")):
            output.append(line)
            continue
        code, comment = found[1], [found[2].removeprefix(" ")]
        continuation = " " * len(code) + "//"
        while position < len(lines) and lines[position].startswith(continuation):
            comment.append(lines[position].removeprefix(continuation).removeprefix(" "))
            position += 1
        if is_first:
            output.append(f"/** @file\n{to_markup(comment)}\n*/")
        elif not code.strip():
            output.append(f"/** {to_markup(comment)}\n*/")
        elif code.rstrip().endswith((";", ",", "}")):
            output.append(f"{code}/**< {to_markup([part.strip() for part in comment])} */")
        else:
            output.append(code)
    return "\n".join(output) + "\n"


if __name__ == "__main__":
    sys.stdout.buffer.write(convert(Path(sys.argv[1]).read_text(encoding="utf-8")).encode())
