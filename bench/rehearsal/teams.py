"""The two teams, their policies, and what those policies must do to rows, in SQL that owes nothing to Skein."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from documents import Json

MASKING_KEY = "5f1c0b7e9a3d48c6b2e07a91d4f6385c" * 2
QUIET_SECONDS = 10
PROBATION_SECONDS = 20
LEAST_POLL_SECONDS = 15
# Each poll costs the metastore CPU time that the hosts then lack.
POLLS_A_SECOND = 3


def padded_key(pad: int) -> str:
    return f"unhex('{bytes(byte ^ pad for byte in MASKING_KEY.encode()).hex()}')"


# RFC 2104, for a key that is exactly one block long.
KEYED_HASH = f"sha256({padded_key(0x5C)} || unhex(sha256({padded_key(0x36)} || encode(email))))"


@dataclass(frozen=True)
class Team:
    database: str
    submitter: str
    approver: str
    rules: Json
    selection: str

    @property
    def name(self) -> str:
        return f"team-{self.database}"

    @property
    def policy_name(self) -> str:
        return f"{self.database}-to-iceberg"

    def policy(self, tables: int) -> Json:
        spec = {
            "source": {"connection": "legacy", "include": [f"{self.database}.*"]},
            "target": {"connection": "lake"},
            **self.rules,
            "follow": {"every": f"{max(LEAST_POLL_SECONDS, tables // POLLS_A_SECOND)}s", "settle": "2s"},
            "approval": {"required": True, "by": "owner", "notBySubmitter": True, "maxRemovedPercent": 100},
            "cutover": {"quiet": f"{QUIET_SECONDS}s", "probation": f"{PROBATION_SECONDS}s", "require": []},
        }
        metadata = {"name": self.policy_name, "owner": self.name}
        return {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": metadata, "spec": spec}

    def expected_rows(self, files: list[Path]) -> str:
        """A query for DuckDB."""
        paths = [str(file) for file in files]
        return f"SELECT {self.selection} FROM read_parquet({paths}, hive_partitioning = true, hive_types = {{'dt': VARCHAR}})"


PLAYLISTS = Team("playlists", submitter="anna", approver="ben", selection="DISTINCT *, '' AS description", rules={
    "schema": {"add": [{"name": "description", "type": "string", "default": ""}]},
    "clean": [{"dropDuplicates": "exact"}],
    "validate": {"checks": [{"name": "every playlist has an id", "sql": "count_if(playlist_id is null) = 0"}]},
})
EVENTS = Team("events", submitter="carla", approver="dev", selection=f"* REPLACE ({KEYED_HASH} AS email)", rules={
    "schema": {"mask": [{"column": "email", "with": "keyedHash", "key": "people"}]},
})
TEAMS = {team.database: team for team in (EVENTS, PLAYLISTS)}
