//! Checks of DataFrames.

use super::judged;
use crate::{options, rewrite_with};

#[test]
fn a_dataframe_is_saved_by_name_only_where_a_further_column_would_fail() {
    let mut options = options();
    options.mapping.tables[1].columns[1].partition = false;
    options.mapping.tables[1].partitioning.clear();
    let job = "from pyspark.sql.functions import lit\n\ndef run(spark):\n    df = spark.range(3).withColumn('dt', lit(30))\n    \
               df.write.mode('overwrite').saveAsTable('music.towns')\n";
    let (_, new) = rewrite_with(&options, &[("a.py", job)]);
    let edited = "    from pyspark.sql.functions import lit as skein_lit\n    df.writeTo('lake.music_v2.cities').overwrite(skein_lit(True))\n";
    assert!(new[0].ends_with(edited), "{new:?}");
    judged(
        &crate::options(),
        &[
            ("a.py", "df.write.mode('overwrite').saveAsTable('music.plays')", "those of its DataFrame are not known"),
            (
                "a.py",
                "df.write.mode('append').saveAsTable('music.plays')",
                "edit: write the columns id, title, note, dt",
            ),
            ("a.py", "df.write.mode('overwrite').saveAsTable('music.towns')", "overwritePartitions()"),
        ],
    );
}
