SELECT
  CAST("played" AS timestamp(3)) "played"
, CAST("the ""score""" AS decimal(7, 1)) "the ""score"""
FROM
  (
   SELECT
     played
   , (stars * DECIMAL '1.5') "the ""score"""
   FROM
     plays
) 
