-- Every other way in which Hive lays out a transactional table. It runs after everyday.sql, which explains the notation.
CREATE TABLE never_written (id INT, v STRING) STORED AS ORC {acid}
CREATE TABLE selected STORED AS ORC {acid} AS SELECT * FROM seed

CREATE TABLE typed (id BIGINT, d DECIMAL(9,2), born DATE, seen TIMESTAMP, c CHAR(3), l ARRAY<INT>, s STRUCT<a:INT,b:STRING>) STORED AS ORC {acid}
INSERT INTO typed SELECT id, id / 4, date_add('2020-01-01', id), '2021-02-03 04:05:06', 'abc', array(id, 1), named_struct('a', id, 'b', v) FROM seed
UPDATE typed SET d = NULL WHERE id % 2 = 0

-- Several stripes, and deletes in each of them.
CREATE TABLE striped (id INT, v STRING) STORED AS ORC TBLPROPERTIES ('transactional'='true', 'orc.stripe.size'='1000')
INSERT INTO striped SELECT n, md5(cast(n % 9000 AS STRING)) FROM (SELECT posexplode(split(space(29999), ' ')) AS (n, x)) t
DELETE FROM striped WHERE id % 3 = 0 OR id BETWEEN 4000 AND 12000
CREATE TABLE striped_converted STORED AS ORC TBLPROPERTIES ('orc.stripe.size'='1000') AS SELECT * FROM striped
ALTER TABLE striped_converted SET TBLPROPERTIES ('EXTERNAL'='false', 'transactional'='true')
DELETE FROM striped_converted WHERE id % 7 = 0

-- Statement ids.
CREATE TABLE merged (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO merged SELECT * FROM seed WHERE id < 40
MERGE INTO merged m USING seed s ON m.id = s.id WHEN MATCHED AND s.id % 2 = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET v = 'merged' WHEN NOT MATCHED THEN INSERT VALUES (s.id, 'new')
-- MERGE leaves this temporary table, which only its own session sees.
DROP TABLE merge_tmp_table
DELETE FROM merged WHERE id % 5 = 0

CREATE TABLE overwritten (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO overwritten SELECT * FROM seed
INSERT OVERWRITE TABLE overwritten SELECT * FROM seed WHERE id < 9
DELETE FROM overwritten WHERE id = 3
!open INSERT OVERWRITE TABLE overwritten VALUES (1, 'aborted')
!abort

CREATE TABLE emptied (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO emptied SELECT * FROM seed
INSERT OVERWRITE TABLE emptied SELECT * FROM seed WHERE id < 0

CREATE TABLE truncated (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO truncated SELECT * FROM seed
TRUNCATE TABLE truncated
INSERT INTO truncated VALUES (1, 'after')

CREATE TABLE export (id INT, v STRING) STORED AS ORC LOCATION 'file:{folder}/warehouse/export'
INSERT INTO export SELECT * FROM seed WHERE id < 25
INSERT INTO export SELECT * FROM seed WHERE id >= 25
CREATE TABLE loaded (id INT, v STRING) STORED AS ORC {acid}
LOAD DATA LOCAL INPATH '{folder}/warehouse/export' OVERWRITE INTO TABLE loaded
DELETE FROM loaded WHERE id % 4 = 0
LOAD DATA LOCAL INPATH '{folder}/warehouse/export' INTO TABLE loaded
UPDATE loaded SET v = 'updated' WHERE id % 7 = 0

CREATE TABLE converted_buckets (id INT, v STRING) CLUSTERED BY (id) INTO 3 BUCKETS STORED AS ORC
INSERT INTO converted_buckets SELECT * FROM seed WHERE id < 20
INSERT INTO converted_buckets SELECT * FROM seed WHERE id >= 20
ALTER TABLE converted_buckets SET TBLPROPERTIES ('EXTERNAL'='false', 'transactional'='true')
DELETE FROM converted_buckets WHERE id % 4 = 1

CREATE TABLE evolved (id INT, v STRING) PARTITIONED BY (p INT) STORED AS ORC {acid}
INSERT INTO evolved PARTITION (p) SELECT id, v, id % 2 FROM seed
ALTER TABLE evolved ADD COLUMNS (w STRING)
ALTER TABLE evolved CHANGE id id BIGINT
UPDATE evolved SET w = 'added' WHERE id % 3 = 0

CREATE TABLE renamed (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO renamed SELECT * FROM seed
ALTER TABLE renamed CHANGE v w STRING
INSERT INTO renamed VALUES (100, 'new name')

-- Compacted over an aborted write, not cleaned, and changed again.
CREATE TABLE compacted (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO compacted SELECT * FROM seed
!open INSERT INTO compacted VALUES (100, 'aborted')
!abort
UPDATE compacted SET v = 'first' WHERE id % 2 = 0
ALTER TABLE compacted COMPACT 'major'
!compact
UPDATE compacted SET v = 'second' WHERE id % 3 = 0
DELETE FROM compacted WHERE id % 5 = 0
ALTER TABLE compacted COMPACT 'minor'
!compact
DELETE FROM compacted WHERE id % 7 = 0

CREATE TABLE appended_parquet (id INT, v STRING) PARTITIONED BY (p INT) STORED AS PARQUET {insert_only}
INSERT INTO appended_parquet PARTITION (p) SELECT id, v, id % 2 FROM seed
INSERT OVERWRITE TABLE appended_parquet PARTITION (p = 1) VALUES (1, 'overwritten')
INSERT INTO appended_parquet PARTITION (p = 1) VALUES (2, 'later')

CREATE TABLE appended_avro (id INT, v STRING) STORED AS AVRO {insert_only}
INSERT INTO appended_avro SELECT * FROM seed
TRUNCATE TABLE appended_avro
INSERT INTO appended_avro SELECT * FROM seed WHERE id < 5 UNION ALL SELECT * FROM seed WHERE id > 55

CREATE TABLE appended_sequence STORED AS SEQUENCEFILE {insert_only} AS SELECT * FROM seed
CREATE TABLE appended_rc STORED AS RCFILE {insert_only} AS SELECT * FROM seed

CREATE TABLE appended_orc (id INT, v STRING) STORED AS ORC {insert_only}
INSERT INTO appended_orc SELECT * FROM seed
INSERT INTO appended_orc VALUES (100, 'second')
ALTER TABLE appended_orc COMPACT 'major'
!compact
INSERT INTO appended_orc VALUES (101, 'third')

CREATE TABLE appended_converted (id INT, v STRING) STORED AS TEXTFILE
INSERT INTO appended_converted SELECT * FROM seed
ALTER TABLE appended_converted SET TBLPROPERTIES ('EXTERNAL'='false', 'transactional'='true', 'transactional_properties'='insert_only')
INSERT INTO appended_converted VALUES (100, 'later')

-- A compaction that has written its base and is aborted. In Hive 3 it has no transaction.
CREATE TABLE half_compacted (id INT, v STRING) STORED AS ORC {acid}
INSERT INTO half_compacted SELECT * FROM seed
DELETE FROM half_compacted WHERE id < 9
ALTER TABLE half_compacted COMPACT 'major'
!open !compact
!abort
