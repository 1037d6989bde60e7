"""Ships orders. An order leaves the queue only once it is shipped, so a crash loses none."""
import signal
from threading import Event

from stores import UNAVAILABLE, redis, transaction

stopping = Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())

while not stopping.is_set():
    try:
        if order := redis.blmove("to-ship", "to-ship", timeout=1):
            with transaction() as sql:
                sql.execute("UPDATE orders SET shipped = true WHERE id = %s", [order])
            redis.lrem("to-ship", 1, order)
    except UNAVAILABLE as error:
        print("Will try again:", error)
        stopping.wait(1)
