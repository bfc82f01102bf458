-- Tables as most warehouses have them. One order a line (Engine.java). {acid} and {insert_only} stand for the properties of such
-- tables, {folder} for Hive's folder.
CREATE TABLE seed STORED AS ORC AS SELECT n AS id, concat('v', n) AS v FROM (SELECT posexplode(split(space(59), ' ')) AS (n, x)) t

CREATE TABLE changed (id INT, v STRING) PARTITIONED BY (p INT) CLUSTERED BY (id) INTO 2 BUCKETS STORED AS ORC {acid}
INSERT INTO changed PARTITION (p) SELECT id, v, id % 3 FROM seed
UPDATE changed SET v = 'updated' WHERE id % 5 = 0
DELETE FROM changed WHERE id % 7 = 0 OR p = 2
!open UPDATE changed SET v = 'aborted' WHERE id < 30
!abort

CREATE TABLE appended (id INT, v STRING) STORED AS TEXTFILE {insert_only}
INSERT INTO appended SELECT * FROM seed
!open INSERT INTO appended VALUES (100, 'aborted')
!abort
INSERT INTO appended VALUES (101, 'later')

CREATE TABLE converted (id INT, v STRING) STORED AS ORC
INSERT INTO converted SELECT * FROM seed WHERE id < 20
INSERT INTO converted SELECT * FROM seed WHERE id >= 20
ALTER TABLE converted SET TBLPROPERTIES ('EXTERNAL'='false', 'transactional'='true')
UPDATE converted SET v = 'updated' WHERE id % 9 = 1

-- Hive 4 translates it to an external table.
CREATE TABLE plain (id INT, v STRING) PARTITIONED BY (p INT) STORED AS ORC
INSERT INTO plain PARTITION (p = 1) SELECT * FROM seed
