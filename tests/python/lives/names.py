"""The names that a life's columns and partitions have in the tables. The model always calls the columns `dt` and `country`."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from random import Random
from typing import Any

import pyarrow as pa


@dataclass(frozen=True)
class Names:
    dt: str = "dt"
    country: str = "country"
    suffix: str = ""  # of the values of `dt`, and of columns that the source gains

    @staticmethod
    def draw_awkward(random: Random) -> "Names":
        """Avro, and so a manifest, must escape most of these."""
        return Names(
            dt=random.choice(["sales-day", "load day", "1st_day", "größe"]),
            country=random.choice(["country", "home-country", "sold in", "2nd_country", "país"]),
            suffix=random.choice(["", "-x", " ä"]),
        )

    def stored(self, column: str) -> str:
        return {"dt": self.dt, "country": self.country}.get(column, column)

    def modelled(self, column: str) -> str:
        return {self.dt: "dt", self.country: "country"}.get(column, column)

    def modelled_row(self, row: dict[str, Any]) -> dict[str, Any]:
        return {self.modelled(column): value for column, value in row.items()}

    def schema(self, columns: Iterable[str], is_amount_cast: bool = False) -> Any:
        integers = {"id", "seq", "plays", *(["amount"] if is_amount_cast else [])}
        return pa.schema([(self.stored(name), pa.int64() if name in integers else pa.string()) for name in columns])

    def arrow(self, rows: list[dict[str, Any]], schema: Any) -> Any:
        return pa.Table.from_pylist([{self.stored(column): value for column, value in row.items()} for row in rows], schema)

    def in_policy(self, part: Any, key: str = "") -> Any:
        """Puts the stored names into a part of a policy."""
        if isinstance(part, dict):
            return {name: self.in_policy(value, name) for name, value in part.items()}
        if isinstance(part, list):
            return [self.in_policy(item, key) for item in part]
        if key in ("filter", "sql"):
            return re.sub(r"\bcountry\b", f"`{self.country}`", part)
        return self.stored(part) if key == "column" else part
