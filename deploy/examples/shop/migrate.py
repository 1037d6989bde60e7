"""Applies each file of the folder migrations once, in the order of their names."""
from pathlib import Path

from stores import transaction

with transaction() as sql:
    sql.execute("CREATE TABLE IF NOT EXISTS migrations (name text PRIMARY KEY)")
    for file in sorted(Path("migrations").glob("*.sql")):
        sql.execute("INSERT INTO migrations VALUES (%s) ON CONFLICT DO NOTHING", [file.name])
        if sql.rowcount == 1:
            print("Applying", file.name)
            sql.execute(file.read_text())
