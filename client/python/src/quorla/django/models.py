"""The table of the outbox. `quorla.outbox.Row` explains its columns."""

from django.db import models

from quorla.outbox import TABLE


class OutboxRow(models.Model):
    """A task that the cluster has not acknowledged yet."""

    id = models.CharField(max_length=32, primary_key=True)
    job_id = models.CharField(max_length=32)
    request = models.TextField(null=True)
    traceparent = models.CharField(max_length=64, null=True)
    created_us = models.BigIntegerField()
    due_ms = models.BigIntegerField(null=True, db_index=True)
    claim = models.CharField(max_length=32, null=True)
    sends = models.IntegerField()
    error = models.TextField(null=True)

    class Meta:
        db_table = TABLE
        default_permissions = ()
