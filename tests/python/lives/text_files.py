"""Writes rows as CSV or JSON, each file in a dialect of its own."""

import csv
import io
import json
from random import Random

from policy import Rows


def text_of(text_format: str, columns: list[str], rows: Rows, random: Random) -> str:
    if text_format == "csv":
        text = io.StringIO()
        writer = csv.DictWriter(text, columns, delimiter=random.choice(",;\t|"), lineterminator=random.choice(["\n", "\r\n"]))
        writer.writeheader()
        writer.writerows(rows)
        return text.getvalue()
    layout = random.choice(["lines", "one line", "indented", "array"])
    if layout == "array" or not rows:
        return json.dumps(rows, indent=random.choice([None, 2]))
    objects = [json.dumps(row, indent=2 if layout == "indented" else None) for row in rows]
    return ("" if layout == "one line" else "\n").join(objects)
