CREATE TABLE IF NOT EXISTS squares (n INTEGER PRIMARY KEY, square);
SELECT 'found ' || count(*) || ' rows' FROM squares;
INSERT OR IGNORE INTO squares SELECT value, value * value FROM generate_series(1, 1000);

-- The transaction outgrows the cache, so the database is corrupt without its journal.
PRAGMA cache_size = 5;
BEGIN;
UPDATE squares SET square = square + 1;
INSERT INTO squares SELECT value, value * value FROM generate_series(1001, 20000);
.shell ./halfway
COMMIT;
