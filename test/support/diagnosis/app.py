"""A web application for gunicorn. A file in /tmp switches a fault on, so that no deployment gives it away."""
import base64
import hashlib
import itertools
import mmap
import os
import random
import resource
import socket
import threading
import time
from urllib.parse import parse_qs, urlparse

import psycopg2

MIB = 2**20
TABLE = os.environ.get("TABLE")
RELEASE = os.environ.get("RELEASE", "1")
WORK_S = float(os.environ.get("WORK_MS", "0")) / 1000
DELAY_S = float(os.environ.get("DELAY_MS", "0")) / 1000
CACHE = urlparse(os.environ.get("CACHE_URL", ""))
FILES_MAX = 256
catalog_lock = threading.Lock()
leaked = []
local = threading.local()
numbers = itertools.count(1)


def is_on(fault):
    return os.path.exists("/tmp/" + fault)


def count_rows():
    if not hasattr(local, "connection"):
        local.connection = psycopg2.connect()
        local.connection.autocommit = True
    with local.connection.cursor() as cursor:
        cursor.execute(f"SELECT count(*) FROM {TABLE}")
        return cursor.fetchone()[0]


def ask_cache():
    """Keeps its connection, as a client's pool does, and drops one that has failed."""
    cache = vars(local).pop("cache", None) or socket.create_connection((CACHE.hostname, CACHE.port), timeout=2)
    cache.sendall(b"PING\r\n")
    assert cache.recv(16).startswith(b"+PONG")
    local.cache = cache


def search_catalog():
    """Reads from a file that is larger than the memory limit. One at a time, which spares the other services."""
    with catalog_lock:
        if not is_on("thrashing"):
            return
        with open("/tmp/catalog", "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as catalog:
            for _ in range(1000):
                catalog[random.randrange(len(catalog))]


def leak_descriptors():
    """Leaves enough of them to accept connections, and too few for the templates of two pages in three."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES_MAX, FILES_MAX))
    while len(leaked) < FILES_MAX - 80:
        leaked.append(open("/dev/null", "rb"))
    if next(numbers) % 3:
        try:
            len([open(__file__, "rb") for _ in range(100)])
        except OSError as error:
            # gunicorn would take an OSError for one of the connection, and send no response.
            raise RuntimeError("cannot read the templates") from error


def page(path, query):
    end = time.thread_time() + WORK_S
    while time.thread_time() < end:
        sum(range(2000))
    time.sleep(DELAY_S + float(query.get("ms", ["0"])[0]) / 1000)
    if is_on("replica") or (is_on("path") and path == "/report"):
        time.sleep(0.9)
    if is_on("workers"):
        time.sleep(15)
    if is_on("thrashing"):
        search_catalog()
    if is_on("descriptors"):
        leak_descriptors()
    else:
        leaked.clear()
    if CACHE.hostname:
        ask_cache()
    if is_on("memory") and next(numbers) % 10 == 0:
        # On a full host, the kernel is to choose this worker.
        with open("/proc/self/oom_score_adj", "w") as score:
            score.write("1000")
        return len(b"x" * 200 * MIB)
    return count_rows() if TABLE else 0


def web_socket(environ):
    key = environ["HTTP_SEC_WEBSOCKET_KEY"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
    accept = base64.b64encode(hashlib.sha1(key.encode()).digest())
    peer = environ["gunicorn.socket"]
    peer.sendall(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n")
    peer.sendall(b"Sec-WebSocket-Accept: " + accept + b"\r\n\r\n")
    for _ in range(15):
        peer.sendall(b"\x81\x04tick")
        time.sleep(1)
    peer.sendall(b"\x88\x00")
    # gunicorn closes the connection without a response of its own.
    raise StopIteration


def app(environ, start_response):
    path = environ["PATH_INFO"]
    if path == "/socket":
        web_socket(environ)
    body = b"x" * 8 * MIB if path == "/download" else b"%d\n" % page(path, parse_qs(environ["QUERY_STRING"]))
    start_response("200 OK", [("Content-Length", str(len(body))), ("X-Release", RELEASE)])
    return [body]
