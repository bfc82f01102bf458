"""Writes columns.orc and stray.orc, with the encodings that the writer of orc-rust lacks. Needs pyarrow."""

import random
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
from pyarrow import orc

random.seed(1)


def column(kind, value):
    """The values repeat, so that streams are long and the file is small."""
    return pa.array([None if random.random() < 0.1 else value() for _ in range(600)] * 8, kind)


def signed(bits):
    return random.choice([-1, 1]) * random.getrandbits(random.randint(1, bits))


def stretches():
    """Direct, patched and delta runs of the widths above 24 bits. Equal values end a run."""
    values = []
    for bits in [26, 28, 30, 32, 40, 48, 56]:
        some = [random.getrandbits(bits) for _ in range(40)]
        for run in [some, [*some, 2**62], sorted(some), sorted(some, reverse=True)]:
            values += [*run, 0, 0, 0, 0]
    return pa.array((values * 4)[: 600 * 8])


columns = {
    "wide": stretches(),
    "few": column(pa.string(), lambda: "é" * random.randrange(20)),
    "nothing": column(pa.string(), lambda: None),
    "day": column(pa.date32(), lambda: signed(16)),
    "price": column(pa.decimal128(15, 2), lambda: Decimal(f"{signed(20)}e-2")),
    "huge": column(pa.decimal128(38, 9), lambda: Decimal(f"{signed(126)}e-9")),
    "extremes": column(pa.int64(), lambda: random.choice([-(2**63), 0, 2**63 - 1])),
    "outliers": column(pa.int64(), lambda: 2**40 if random.random() < 0.004 else random.randrange(-9, 9)),
    "time": column(pa.timestamp("ns"), lambda: random.randrange(9) * 10**9),
}
orc.write_table(pa.table(columns), Path(__file__).with_suffix(".orc"), compression="zlib", dictionary_key_size_threshold=0.8)

# Two stripes with dictionaries. Only the second has a string that is not UTF-8.
words = pa.array([b"tea"] * 4 + [b"caf\xe9"] * 4).view(pa.string())
stray = Path(__file__).with_name("stray.orc")
orc.write_table(pa.table({"word": words}), stray, batch_size=4, stripe_size=1, dictionary_key_size_threshold=1)
