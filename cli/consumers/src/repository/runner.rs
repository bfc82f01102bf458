//! Which program runs a statement, by the commands, operators, drivers and URLs around it.

use super::dialect;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Runner {
    Spark,
    Hive,
    /// Trino, Presto, Athena or Impala, which see Hive's tables in a dialect of their own.
    OtherEngine,
    /// MySQL and its like, whose tables only share a name with Hive's.
    OtherDatabase,
    /// The signs contradict each other, or there are none.
    Unclear,
}

impl Runner {
    /// The programs that `code` names, in their order. Comment lines do not count.
    pub(crate) fn named_in(code: &str) -> impl Iterator<Item = Self> {
        let signs = pattern!(
            r#"(?imx-u)
              ( spark[23]?[-_]?sql | spark[-_]?submit | spark-shell | <spark\b | \bspark\.sql\( | pyspark | apache\.spark
              | SparkSession | (?:hive|sql)context | kyuubi | spark[\w.}-]*/bin/beeline | databricks )
            | ( beeline | \bhive["']?,?\s+["']?(?:--?[a-z]|[<\\$]) | \$\{?hive(?:_?(?:cmd|bin|cli))?\}?"?\s | \|\s*hive\b | bin/hive\b
              | <hive2?[\s>] | pyhive\s+import\s+hive | \bhive\.connect | (?:\b|[a-np-z_])hive(?:server2|cli)?(?:operator|hook) | \bhiveto\w+\(
              | jdbc:hive | \bhive:// | \btype["']?\s*[=:]\s*["']?hive\b )
            | ( \b(?:trino|presto|impala|impyla|pyathena|awsathena|athena) )
            | ( (?:^|[\s|(`=$]|bin/)(?:mysql|mariadb|psql|sqlplus|sqlcmd|sqlite3|clickhouse-client|snowsql|bq|sqoop)\s
              | (?:jdbc:|\b)(?:mysql|mariadb|postgres(?:ql)?|sqlserver|mssql|sqlite|redshift|snowflake|clickhouse|db2|teradata)[\w+]*://
              | jdbc:oracle | com\.mysql | org\.postgresql | pymysql | MySQLdb | mysql\.connector | psycopg | cx_oracle | oracledb
              | \bsqlite3\. | \bduckdb\b | snowflake\.(?:connector|snowpark) | bigquery\.Client
              | \b(?:mysql|postgres|oracle|mssql|sqlite|snowflake|bigquery|redshift)\w*(?:operator|hook|transfer) )"#
        );
        let kinds = [Self::Spark, Self::Hive, Self::OtherEngine, Self::OtherDatabase];
        signs.captures_iter(code).filter_map(move |found| {
            let start = crate::code::line_start(code, found.get(0)?.start() + 1);
            let position = found.iter().skip(1).position(|group| group.is_some())?;
            (!super::settings::is_comment(&code[start..])).then_some(kinds[position])
        })
    }

    /// The one that all agree on.
    pub(crate) fn common(runners: impl IntoIterator<Item = Self>) -> Option<Self> {
        runners.into_iter().reduce(|one, other| if one == other { one } else { Self::Unclear })
    }

    /// The program that a script's own words point to.
    pub(crate) fn of_dialect(sql: &str) -> Option<Self> {
        if pattern!(r"(?im-u)^\s*set\s+(?:hive\.execution\.engine|(?:hive\.)?tez\.)").is_match(sql) {
            Some(Self::Hive)
        } else {
            dialect::is_other_database(sql).then_some(Self::OtherDatabase)
        }
    }

    /// Why no rule edits its statements.
    pub(crate) fn obstacle(self) -> Option<&'static str> {
        match self {
            Self::OtherEngine => {
                Some("Trino, Presto, Athena or Impala runs it, and the rules know only Spark and Hive")
            }
            Self::Unclear => Some("more than one engine or database may run it"),
            Self::Spark | Self::Hive | Self::OtherDatabase => None,
        }
    }
}

/// The database in which a command or an operator starts its session, as it is written.
pub(crate) fn database_in(command: &str) -> Option<&str> {
    let option = pattern!(r#"(?:--database[= ]+["']?|jdbc:hive2://[^/\s]*/|\bschema\s*=\s*["'])([\w${}]+)"#);
    Some(option.captures(command)?.get(1)?.as_str())
}

/// The mode of overwriting with which a command starts its session.
pub(crate) fn mode_in(command: &str) -> Option<String> {
    let option = pattern!(r#"--(?:hive)?conf[= ]+["']?spark\.sql\.sources\.partitionOverwriteMode=(\w+)"#);
    Some(option.captures(command)?[1].to_lowercase())
}
