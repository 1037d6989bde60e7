"""Connections to PostgreSQL, which the PG variables describe, and to Redis."""
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager

import psycopg2
from psycopg2.extras import RealDictCursor
from redis import Redis, RedisError

UNAVAILABLE = (psycopg2.OperationalError, psycopg2.InterfaceError, RedisError)

redis = Redis(os.environ["REDIS_HOST"], socket_timeout=5, decode_responses=True)


@contextmanager
def transaction() -> Iterator[RealDictCursor]:
    """Commits unless the block raises. The timeouts notice a server whose host has vanished."""
    connection = psycopg2.connect(connect_timeout=5, keepalives_idle=5, keepalives_interval=5, tcp_user_timeout=15_000)
    with closing(connection), connection:
        yield connection.cursor(cursor_factory=RealDictCursor)
