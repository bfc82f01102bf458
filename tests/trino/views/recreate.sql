USE "hive"."music";
CREATE OR REPLACE VIEW "music"."recent" COMMENT 'Ann''s' SECURITY INVOKER AS
SELECT
  CAST("played" AS timestamp(3)) AS "played",
  CAST("the ""score""" AS decimal(7,1)) AS "the ""score"""
FROM (
SELECT played, stars * 1.5 AS "the ""score""" FROM plays
);
COMMENT ON COLUMN "music"."recent"."played" IS 'local time';
