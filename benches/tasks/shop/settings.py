"""Both systems have their defaults, except that connections to the database are kept."""

import os

SECRET_KEY = "for benchmarks"
INSTALLED_APPS = ["quorla.django", "shop"]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "127.0.0.1",
        "PORT": os.environ["SHOP_POSTGRES_PORT"],
        "USER": "bench",
        "NAME": "postgres",
        "CONN_MAX_AGE": None,
    }
}
TASKS = {"default": {"BACKEND": "quorla.django.Backend"}}
