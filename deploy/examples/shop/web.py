"""The shop's API. Orders are in PostgreSQL; the worker's queue and the sales figures are in Redis."""
import json
from wsgiref.types import StartResponse, WSGIEnvironment

from stores import UNAVAILABLE, redis, transaction

ITEM_BYTES_MAX = 200


def place_order(item: str) -> dict[str, object]:
    with transaction() as sql:
        sql.execute("INSERT INTO orders (item) VALUES (%s) RETURNING *", [item])
        order = sql.fetchone()
    redis.pipeline().rpush("to-ship", order["id"]).hincrby("sales", item).execute()
    return order


def route(request: WSGIEnvironment) -> tuple[str, object]:
    match request["REQUEST_METHOD"], request["PATH_INFO"]:
        case "GET", "/":
            return "200 OK", "Welcome. See /orders and /sales."
        case "GET", "/orders":
            with transaction() as sql:
                sql.execute("SELECT * FROM orders ORDER BY id")
                return "200 OK", sql.fetchall()
        case "GET", "/sales":
            return "200 OK", redis.hgetall("sales")
        case "POST", "/orders":
            item = request["wsgi.input"].read(ITEM_BYTES_MAX + 1)
            if len(item) > ITEM_BYTES_MAX:
                return "413 Content Too Large", "The item's name is too long."
            return "201 Created", place_order(item.decode(errors="replace"))
    return "404 Not Found", "There is no such page."


def app(request: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    try:
        status, body = route(request)
    except UNAVAILABLE as error:
        print(repr(error))
        status, body = "503 Service Unavailable", "Please try again."
    start_response(status, [("Content-Type", "application/json")])
    return [json.dumps(body).encode() + b"\n"]
