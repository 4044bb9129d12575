"""Embeddings as stored: of length 1, in 32-bit floats, behind their number of dimensions."""

from __future__ import annotations

import math
import operator
import struct
from collections.abc import Sequence

import rejoin

_dot = getattr(math, "sumprod", lambda a, b: sum(map(operator.mul, a, b)))  # new in Python 3.12


def unit(vector: Sequence[float], dims: int | None) -> list[float]:
    if dims is not None and len(vector) != dims:
        raise rejoin.InvalidArgument(f"an embedding has {len(vector)} numbers, and dims is {dims}")
    length = math.hypot(*vector) or 1.0
    if not math.isfinite(length):
        raise rejoin.InvalidArgument("an embedding contains NaN or infinity")
    return [float(number) / length for number in vector]


def packed(vectors: Sequence[Sequence[float]]) -> bytes:
    numbers = [number for vector in vectors for number in vector]
    return struct.pack(f"<I{len(numbers)}f", len(vectors[0]), *numbers) if numbers else b""


def best_cosine(query: Sequence[float], stored: bytes) -> float | None:
    """None of an item without vectors, or with those of another model."""
    if not stored or struct.unpack_from("<I", stored)[0] != len(query):
        return None
    vectors = struct.iter_unpack(f"<{len(query)}f", stored[4:])
    return float(max(_dot(query, vector) for vector in vectors))
