"""An Airflow 3 DAG that migrates the tables of a policy. Put it beside `migrate.py` in the folder of DAGs."""

import migrate
from airflow.sdk import dag, task
from airflow.sdk.exceptions import AirflowFailException


@dag(schedule=None, params={"policy_file": "/etc/skein/policy.yaml"})
def skein_migration() -> None:
    @task(retries=2)
    def apply(params: dict[str, str] | None = None) -> str:
        return migrate.apply((params or {})["policy_file"])

    # An approval may take days, so the sensor gives its worker back between two checks.
    @task.sensor(mode="reschedule", poke_interval=300, timeout=7 * 24 * 3600)
    def published(policy: str) -> bool:
        try:
            return migrate.is_published(policy, "1m")
        except migrate.StoppedError as error:
            raise AirflowFailException(str(error)) from error

    published(apply())


skein_migration()
