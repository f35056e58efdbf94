"""The same tasks for Celery. It stores their results, as Quorla does."""

import os

from celery import Celery

from shop import work

app = Celery("shop", broker=os.environ["SHOP_VALKEY_URL"], backend=os.environ["SHOP_VALKEY_URL"])


@app.task
def empty(path):
    work.tick(path)


@app.task
def compute(path):
    work.compute(path)
