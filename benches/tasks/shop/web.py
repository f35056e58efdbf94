"""Stands for a web process: `python -m shop.web MODE ARGUMENTS`."""

import json
import statistics
import sys
import time
from importlib import import_module

import django
from django.db import connection, transaction

ROLLED_BACK_EVERY = 5


def orders(count: str, pause: str) -> None:
    """Each transaction has a number of its own, also after a kill. Every fifth is rolled back after its enqueue."""
    ship = import_module("shop.tasks").ship
    while True:
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("SELECT nextval('numbers')")
            (number,) = cursor.fetchone()
            if number > int(count):
                return
            result = ship.enqueue(number)
            cursor.execute("INSERT INTO orders VALUES (%s, %s)", [number, result.id])
            time.sleep(float(pause))
            transaction.set_rollback(number % ROLLED_BACK_EVERY == 0)


def enqueue(system: str, name: str, count: str, path: str) -> None:
    """Prints when it began, and the median time of an enqueue."""
    task = getattr(import_module("shop.with_celery" if system == "celery" else "shop.tasks"), name)
    send = task.delay if system == "celery" else task.enqueue
    began, times = time.time(), []
    for _ in range(int(count)):
        before = time.perf_counter()
        send(path)
        times.append(time.perf_counter() - before)
    print(json.dumps({"began": began, "enqueue_ms": statistics.median(times) * 1000}))


django.setup()
{"orders": orders, "enqueue": enqueue}[sys.argv[1]](*sys.argv[2:])
