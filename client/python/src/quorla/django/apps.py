"""The app, which has the outbox's table and the commands. It starts nothing, since a web server may fork later."""

from django.apps import AppConfig


class QuorlaConfig(AppConfig):
    """Without it, the app's label would be `django`."""

    name = "quorla.django"
    label = "quorla"
