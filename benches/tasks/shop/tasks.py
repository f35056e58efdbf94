"""The tasks for Quorla."""

from django.db import connection

from quorla.django.interface import base
from shop import work


@base.task
def empty(path):
    work.tick(path)


@base.task
def compute(path):
    work.compute(path)


@base.task(takes_context=True)
def ship(context, order):
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO runs VALUES (%s, %s)", [order, context.task_result.id])
