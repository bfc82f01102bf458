//! Notes on the time zones, calendars and precision of a source's dates and timestamps.

use crate::note::phrases::FILE_TYPES;

sentences! {
    /// How dates and timestamps are read. Readiness for a cut-over and the format of an adoption depend on these.
    pub enum TimestampNote {
        OtherAvroUnit { column: String, first_file: String } => (
            "Files say that the times of {column:?} are no milliseconds, and they are read as the files say. Hive \
             takes them for milliseconds and shows other times ({first_file:?}).",
        ),
        ZoneDropped { columns: Vec<String> } => (
            "Timestamps are taken as written in the time zone UTC, and lose their zone: 01:00+01:00 reads 00:00. \
             {FILE_TYPES} keeps them as timestamptz ({}).",
            columns.join(", "),
        ),
        CutToMicroseconds { columns: Vec<String> } => (
            "Timestamps are kept to the microsecond; the files could hold nanoseconds ({}).",
            columns.join(", "),
        ),
        InstantsKept { columns: Vec<String> } => (
            "Timestamps keep the instants that the files hold. Filters, casts and computed columns see them in UTC \
             ({}).",
            columns.join(", "),
        ),
        WallClocksAsUtc { columns: Vec<String> } => (
            "Some files hold timestamps as wall clocks, which timestamptz takes as UTC ({}).",
            columns.join(", "),
        ),
        SparkInstants { columns: Vec<String> } => (
            "Spark wrote these timestamps as instants: set schema.types.timestamp to timestamptz, which keeps them. \
             As wall clocks they move in a session of another zone, and two instants become one when summer time \
             ends ({}).",
            columns.join(", "),
        ),
        ZoneOfConnection { zone: String, columns: Vec<String> } => (
            "Timestamps are read as the wall clock in {zone}, which the connection says of its writers ({}).",
            columns.join(", "),
        ),
        ZoneAssumed { columns: Vec<String> } => (
            "Timestamps are taken as written in the time zone UTC, for neither the files nor the connection name \
             their writer's zone: if Hive's machines are in another, set writerTimeZone of the connection and plan \
             again ({}).",
            columns.join(", "),
        ),
        ZoneOfFiles { zone: String, columns: Vec<String> } => (
            "Timestamps are read as the wall clock in {zone}, as their writer noted in the files ({}).",
            columns.join(", "),
        ),
        JulianDaysConverted { columns: Vec<String> } => (
            "The files are taken for those of Hive or Spark, which counted days before 1582-10-15 in the Julian \
             calendar. Such days are converted so that they keep the date that those writers show, and are counted \
             as changed in reading ({}).",
            columns.join(", "),
        ),
        JulianDaysAsGregorian { columns: Vec<String> } => (
            "Days before 1582-10-15 are counted in the Gregorian calendar, as Apache Hive 3.1 shows them. Those \
             that Hive 2, Hive 4 or Spark wrote get other labels by that (0001-01-01 becomes 0000-12-30); if your \
             Hive keeps their labels, leave hiveVersion of the connection out and plan again ({}).",
            columns.join(", "),
        ),
        GregorianDaysAsJulian { columns: Vec<String> } => (
            "Days before 1582-10-15 are counted in the Julian calendar, as the connection's version of Hive shows \
             them, although the files' writers did not count so: 0001-01-01 becomes 0001-01-03 ({}).",
            columns.join(", "),
        ),
        BinaryAsStored { hive_version: String, columns: Vec<String> } => (
            "Timestamps are read as stored, as Hive {hive_version} reads them ({}). In files that Hive 2 or Spark \
             wrote, that is UTC and not the writer's wall clock.",
            columns.join(", "),
        ),
        BinaryZoneOfConnection { zone: String, columns: Vec<String> } => (
            "Timestamps are read as the wall clock in {zone}, the connection's writerTimeZone ({}).",
            columns.join(", "),
        ),
        BinaryZoneAssumed { columns: Vec<String> } => (
            "Timestamps are taken as written in the time zone UTC: if Hive 2 or Spark wrote them in another, set \
             writerTimeZone and hiveVersion of the connection and plan again ({}).",
            columns.join(", "),
        ),
        BinaryCalendarAssumed => (
            "Days before 1582-10-15, such as 0001-01-01, are read as Hive 2 and Spark show them. Hive 3.1 and 4 \
             show other days: if the table is theirs, set hiveVersion of the connection and plan again.",
        ),
        TextOfUnknownHive { columns: Vec<String> } => (
            "Hive's versions do not read the same times in text ({}). The connection does not say which version \
             shows this table (hiveVersion): where only some of them show a value, there is a value.",
            columns.join(", "),
        ),
        TextOfHive { columns: Vec<String>, hive_version: String } => (
            "Times in text ({}) are read as Hive {hive_version} reads them (hiveVersion of the connection).",
            columns.join(", "),
        ),
    }
}
