//! A small repository of code that uses the demonstration's tables.

use anyhow::Result;

use super::files::Layout;
use crate::client::Client;
use crate::files::write;

const FILES: [(&str, &str); 6] = [
    (".skein-engines", "*: spark\nairflow: 2.7\n"),
    ("jobs/repair.sql", "MSCK REPAIR TABLE playlists.playlist_0001;\n"),
    (
        "reports/popular.sql",
        "-- The most followed playlists of a day.
SELECT * FROM playlists.playlist_0001
WHERE dt = '2024-01-01'
ORDER BY followers DESC, playlist_id LIMIT 10;
",
    ),
    (
        "jobs/load.hql",
        "INSERT OVERWRITE TABLE ${playlists} PARTITION (dt)
SELECT playlist_id, name, owner, followers, is_public, duration_ms, rating, created_at, dt
FROM staging.playlists;
",
    ),
    ("jobs/load.properties", "script=load.hql\nplaylists=playlists.playlist_0001\n"),
    (
        "dags/owners.py",
        "from airflow.providers.apache.hive.sensors.hive_partition import HivePartitionSensor

wait = HivePartitionSensor(task_id=\"wait\", table=\"playlists.playlist_0001\", partition=\"dt='{{ ds }}'\")


def count_owners(spark):
    return spark.table(\"playlists.playlist_0001\").groupBy(\"owner\").count()
",
    ),
];

/// Writes the files that are missing, so that edits of an earlier run stay, and scans them.
pub(super) fn scan(client: &Client, layout: &Layout, policy: &str) -> Result<()> {
    let folder = layout.root().join("consumers");
    for (path, text) in
        FILES.map(|(name, text)| (folder.join(name), text)).into_iter().filter(|(path, _)| !path.exists())
    {
        std::fs::create_dir_all(path.parent().unwrap_or(&folder))?;
        write(&path, text)?;
    }
    crate::commands::consumers::demonstrate(client, policy, &folder)
}
