"""An API for a durable queue. It accepts a message only once the broker has it on disk."""
import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from wsgiref.types import StartResponse, WSGIEnvironment

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.exceptions import AMQPError

QUEUE = "messages"
MESSAGE_BYTES_MAX = 4096
PERSISTENT = pika.BasicProperties(delivery_mode=pika.spec.PERSISTENT_DELIVERY_MODE)
LOGIN = pika.PlainCredentials(os.environ["BROKER_USER"], os.environ["BROKER_PASSWORD"])
BROKER = pika.ConnectionParameters(os.environ["BROKER_HOST"], credentials=LOGIN, socket_timeout=5, heartbeat=10)


@contextmanager
def open_channel() -> Iterator[BlockingChannel]:
    with pika.BlockingConnection(BROKER) as connection:
        channel = connection.channel()
        channel.queue_declare(QUEUE, durable=True)
        yield channel


def publish(message: bytes) -> None:
    with open_channel() as channel:
        channel.confirm_delivery()
        channel.basic_publish("", QUEUE, message, PERSISTENT, mandatory=True)


def peek() -> Iterator[str]:
    """Acknowledges nothing, so the messages return to the queue."""
    with open_channel() as channel:
        while (message := channel.basic_get(QUEUE)[2]) is not None:
            yield message.decode(errors="replace")


def route(request: WSGIEnvironment) -> tuple[str, object]:
    match request["REQUEST_METHOD"], request["PATH_INFO"]:
        case "GET", "/":
            return "200 OK", "Welcome. See /messages."
        case "GET", "/messages":
            return "200 OK", list(peek())
        case "POST", "/messages":
            message = request["wsgi.input"].read(MESSAGE_BYTES_MAX + 1)
            if len(message) > MESSAGE_BYTES_MAX:
                return "413 Content Too Large", "The message is too long."
            publish(message)
            return "201 Created", "Queued."
    return "404 Not Found", "There is no such page."


def app(request: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    try:
        status, body = route(request)
    except (AMQPError, OSError) as error:
        print(repr(error))
        status, body = "503 Service Unavailable", "Please try again."
    start_response(status, [("Content-Type", "application/json")])
    return [json.dumps(body).encode() + b"\n"]
