import os

SECRET_KEY = "for tests"
INSTALLED_APPS = ["quorla.django", "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": os.environ.get("SHOP_DATABASE", ":memory:"),
        "OPTIONS": {"transaction_mode": "IMMEDIATE", "timeout": 60},
    }
}
TASKS = {"default": {"BACKEND": "quorla.django.Backend", "QUEUES": ["default", "mail"]}}
